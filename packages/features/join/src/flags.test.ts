import assert from "node:assert/strict";
import { test } from "node:test";
import { decide } from "@kvorum/testkit/features";

const JOIN = "--join=http://127.0.0.1:1";

test("inconsistent --join flags prevent startup", () => {
  for (const [flags, message] of [
    [["--join="], "--join must not be empty"],
    [["--join-replace=a"], "--join-replace requires --join"],
    [[JOIN, "--join-as=observer"], "--join-as must be 'voter' or 'learner'"],
    [[JOIN, "--join-replace-after=-1s"], "--join-replace-after must not be negative"],
    [[JOIN, "--discovery-srv=example.com"], "--join cannot be combined with discovery"],
    [[JOIN, "--join-user=root"], "--join-user and --join-password-file must be set together"],
    [[JOIN, "--join-key=k.pem"], "--join-cert and --join-key must be set together"],
    [[JOIN, "--join-cacert=ca.pem"], "require https URLs"],
    [[JOIN, "--join-after-removal", "--wal-dir=/wal"], "cannot be combined with --wal-dir"],
  ] as const) {
    const { decision, output } = decide({ flags });
    assert.equal(decision.action, "exit", flags.join(" "));
    assert.ok(output.join("").includes(message), output.join(""));
  }
});
