import assert from "node:assert/strict";
import { test } from "node:test";
import { subcommandOf } from "./subcommands.ts";

function recordStreams() {
  const written = { stdout: "", stderr: "" };
  const stream = (name: "stdout" | "stderr") => ({
    write: (text: string) => {
      written[name] += text;
    },
  });
  return { written, streams: { stdout: stream("stdout"), stderr: stream("stderr") } };
}

test("subcommandOf() returns null for flags, unknown names and empty arguments", () => {
  for (const args of [[], ["--name=a"], ["--version"], ["verzion"], ["toString"], ["-h"]]) {
    assert.equal(subcommandOf(args), null, args.join(" "));
  }
});

test("etcd version prints the same as etcd --version and rejects arguments", async () => {
  const { written, streams } = recordStreams();
  assert.equal(await subcommandOf(["version"])!.run([], streams), 0);
  assert.match(written.stdout, /^etcd Version: \d+\.\d+\.\d+\nGit SHA: /);
  assert.equal(written.stderr, "");
  assert.equal(await subcommandOf(["version"])!.run(["--short"], streams), 1);
  assert.match(written.stderr, /takes no arguments, got "--short"/);
});
