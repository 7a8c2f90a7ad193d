import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { SnapshotFile } from "./snapshot-file.ts";

let root: string;
let path: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "kvorum-snapshot-file-"));
  path = join(root, "backup.db");
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

/** Returns a snapshot as a server sends it: the database followed by its checksum. */
function snapshotOf(fill: number): Buffer {
  const database = Buffer.alloc(1024, fill);
  return Buffer.concat([database, createHash("sha256").update(database).digest()]);
}

test("SnapshotFile isolates two concurrent saves to the same path", async () => {
  const [one, other] = [snapshotOf(1), snapshotOf(2)];
  const slow = new SnapshotFile(path);
  slow.write(one.subarray(0, 700));
  const failing = new SnapshotFile(path);
  failing.write(other.subarray(0, 100));
  failing.close();
  // The checksum is also split across chunks.
  for (const [start, end] of [
    [700, 1030],
    [1030, 1031],
    [1031, 1056],
  ]) {
    slow.write(one.subarray(start, end));
  }
  await slow.finish();
  assert.deepEqual(readdirSync(root), [slow.partPath.slice(root.length + 1)]);
  slow.publish();
  slow.close();
  assert.deepEqual(readdirSync(root), ["backup.db"]);
  assert.deepEqual(readFileSync(path), one);
  assert.equal(statSync(path).mode & 0o777, 0o600);
});

test("SnapshotFile rejects truncated or corrupt data and leaves no file behind", async () => {
  const damaged = snapshotOf(1);
  damaged[500] = 7;
  for (const [bytes, message] of [
    [snapshotOf(1).subarray(0, 1024), /^sha256 checksum not found \[bytes: 1024\]$/],
    [new Uint8Array(0), /^sha256 checksum not found \[bytes: 0\]$/],
    [
      damaged,
      /^snapshot was corrupted in transit: expected sha256 [0-9a-f]{64}, got [0-9a-f]{64}$/,
    ],
  ] as const) {
    const file = new SnapshotFile(path);
    file.write(bytes);
    await assert.rejects(file.finish(), { message, exitCode: 5 });
    file.close();
    file.close();
    assert.deepEqual(readdirSync(root), []);
  }
});

test("SnapshotFile rejects a directory path before any data is written", () => {
  assert.throws(() => new SnapshotFile(root), {
    message: `could not save to ${root}: it is a directory`,
    exitCode: 5,
  });
  assert.deepEqual(readdirSync(root), []);
});

test("SnapshotFile does not replace a pipe or device", {
  skip: process.platform === "win32",
}, () => {
  execFileSync("mkfifo", [path]);
  assert.throws(() => new SnapshotFile(path), {
    message: `could not save to ${path}: it is a device, pipe or socket`,
  });
});
