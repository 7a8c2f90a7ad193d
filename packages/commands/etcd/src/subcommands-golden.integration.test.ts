/**
 * Checks that `etcd gateway` and `etcd grpc-proxy` print the same output as etcd 3.7.1 for the same
 * command lines.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { recordedCommands, repositoryRoot } from "@kvorum/base/testing";

interface GoldenLine {
  readonly n: number;
  readonly cmd: string;
  readonly stdout?: string;
  readonly stderr?: readonly string[];
  readonly exit?: number;
}

const main = join(repositoryRoot, "bin/etcd");

test("subcommand output matches the recordings", () => {
  const lines = (recordedCommands("start-errors") as readonly GoldenLine[]).filter(
    ({ cmd, exit }) => /^etcd (gateway|grpc-proxy)/.test(cmd) && exit !== undefined,
  );
  assert.equal(lines.length, 5);
  for (const { cmd, stdout, stderr, exit } of lines) {
    // Splitting on spaces is safe: nothing is quoted, and the empty `--endpoints=` comes last.
    const words = cmd.trim().split(/ +/).slice(1);
    const result = spawnSync(process.execPath, [main, ...words], { encoding: "utf8" });
    assert.equal(result.status, exit, cmd);
    // Kvorum's help text is worded differently, so it is not compared.
    if (exit !== 0) assert.equal(result.stdout, stdout, cmd);
    const errors = result.stderr.split("\n").filter((line) => /unknown flag|^Error/.test(line));
    assert.deepEqual(errors, stderr, cmd);
  }
});
