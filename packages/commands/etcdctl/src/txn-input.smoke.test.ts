/** Tests how `etcdctl txn` handles truncated input from a pipe and from a file. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { kvorumServer } from "@kvorum/testkit";
import { startMember } from "./testing/recorded-member.ts";

const command = kvorumServer();
const main = new URL("./main.ts", import.meta.url).pathname;

test("txn writes nothing if its pipe closes early, but accepts a file without trailing blank lines", {
  skip: command === null ? "packages/commands/etcd is not built" : false,
}, async () => {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-txn-"));
  const member = await startMember(command!);
  try {
    const words = (...more: string[]) => [main, "--endpoints", member.endpoint, ...more];
    const keys = () =>
      spawnSync(process.execPath, words("get", "", "--prefix"), { encoding: "utf8" }).stdout;
    const script = "\nput balance/a 90\nput balance/b 1";
    const piped = spawnSync(process.execPath, words("txn"), { encoding: "utf8", input: script });
    assert.equal(piped.stderr, "Error: EOF\n");
    assert.equal(piped.status, 3);
    assert.equal(keys(), "");
    const path = join(directory, "script");
    writeFileSync(path, script);
    const file = openSync(path, "r");
    const saved = spawnSync(process.execPath, words("txn"), {
      encoding: "utf8",
      stdio: [file, "pipe", "pipe"],
    });
    closeSync(file);
    assert.equal(saved.status, 0, saved.stderr);
    assert.equal(keys(), "balance/a\n90\nbalance/b\n1\n");
  } finally {
    await member.dispose();
    rmSync(directory, { recursive: true, force: true });
  }
});
