/**
 * Checks that a corrupt store is rejected before LMDB can crash on it, that the error names the
 * file, and that the file is not modified.
 */

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { CorruptionError, SeededRandom, utf8ToBytes } from "@kvorum/base";
import { FakeTime, temporaryDirectory } from "@kvorum/base/testing";
import { open as openLmdb } from "lmdb";
import { ALWAYS_VERIFIED_BYTES } from "../limits.ts";
import { pageBytesOf, verifyFile } from "../testing/lmdb-files.ts";
import { bucketNames, revisionKey } from "./buckets.ts";
import { LmdbBackend } from "./lmdb-backend.ts";
import { LmdbRevisions } from "./lmdb-revisions.ts";
import { LMDB_FILE } from "./lmdb-store-files.ts";

const root = temporaryDirectory({ after });

const RECORDS = 600;
const ALL = { start: new Uint8Array(0), end: null };

function newStorePath(): string {
  return join(fs.mkdtempSync(join(root, "store-")), LMDB_FILE);
}

function open(path: string): LmdbBackend {
  return LmdbBackend.open({
    directory: join(path, ".."),
    isSynced: false,
    timers: new FakeTime(),
    onFailure: (error) => assert.fail(error),
  });
}

function flush(backend: LmdbBackend): Promise<void> {
  return new Promise((resolve, reject) => {
    backend.flush((error) => (error === null ? resolve() : reject(error)));
  });
}

function valueAt(main: number): Uint8Array {
  return new Uint8Array(main % 100 === 0 ? 70_000 : 100).fill(main);
}

/** A store with branches, leaves, overflow pages, a long key and a free list. */
async function fill(path: string): Promise<void> {
  const backend = open(path);
  for (let main = 2; main < 2 + RECORDS; main++) {
    backend.putRevision(main, 0, false, valueAt(main));
    if (main % 150 === 0) await flush(backend);
  }
  await flush(backend);
  // If the last meta page is corrupt, LMDB may fall back to the previous commit, so both commits
  // must contain the same revisions.
  backend.put("authUsers", utf8ToBytes("u".repeat(5000)), utf8ToBytes("long key"));
  await backend.close();
}

/** Reads every record, then rewrites most pages and defragments. */
async function exercise(backend: LmdbBackend): Promise<void> {
  for (const bucket of bucketNames) backend.scan(bucket, ALL, () => true);
  for (let main = 2; main < 2 + RECORDS; main++) {
    assert.equal(Buffer.compare(backend.getRevision(main, 0)!, valueAt(main)), 0);
    if (main % 2 === 0) backend.delete("key", revisionKey({ main, sub: 0, tombstone: false }));
  }
  backend.putRevision(10_000, 0, false, new Uint8Array(50_000));
  await flush(backend);
  await backend.defragment().catch((error: Error) => {
    assert.match(error.message, /free list is incomplete/);
  });
}

function corrupt(intact: Buffer, random: SeededRandom): Buffer {
  const pageBytes = pageBytesOf(intact);
  const content = Buffer.from(intact);
  // Skip pages in the middle of a large value, because they contain no LMDB metadata.
  const pages = Array.from({ length: intact.length / pageBytes }, (_, page) => page).filter(
    (page) => intact.readBigUInt64LE(page * pageBytes) === BigInt(page),
  );
  const start = pages[random.below(pages.length)]! * pageBytes;
  const kind = random.below(10);
  if (kind === 0) return content.subarray(0, 1 + random.below(content.length));
  if (kind === 1) return content.fill(0, start, start + pageBytes);
  // Corrupt the header and node offsets, the nodes at the end of the page, or any byte of the page.
  const at =
    kind < 5
      ? random.below(160)
      : kind < 8
        ? pageBytes - 1 - random.below(200)
        : random.below(pageBytes);
  content[start + at]! ^= 1 << random.below(8);
  return content;
}

test("a randomly corrupted store either works or fails with its file name, and is not modified", async () => {
  const original = newStorePath();
  await fill(original);
  const intact = fs.readFileSync(original);
  const rounds = Number(process.env.KVORUM_CORRUPTION_ROUNDS ?? 200);
  let rejectedCount = 0;
  for (let seed = 1; seed <= rounds; seed++) {
    const content = corrupt(intact, new SeededRandom(seed));
    const path = newStorePath();
    fs.writeFileSync(path, content);
    let backend: LmdbBackend | null = null;
    try {
      backend = open(path);
      await exercise(backend);
    } catch (error) {
      assert.ok(error instanceof CorruptionError && error.file === path, `seed ${seed}: ${error}`);
      assert.ok(fs.readFileSync(path).equals(content), `seed ${seed}: the file was modified`);
      assert.throws(() => verifyFile(path, "records"), CorruptionError, `seed ${seed}`);
      rejectedCount++;
      backend?.discardBatch();
    }
    await backend?.close();
    fs.rmSync(join(path, ".."), { recursive: true });
  }
  // Changes to free pages and to unused bytes are harmless.
  assert.ok(rejectedCount > rounds / 4, `only ${rejectedCount} stores were rejected`);
});

test("the pages of a large store are verified if it was not closed cleanly", async () => {
  const path = newStorePath();
  await fill(path);
  const content = fs.readFileSync(path);
  const pageBytes = pageBytesOf(content);
  const at = content.indexOf(valueAt(300));
  const overflowPage = at - (at % pageBytes);
  content[overflowPage]! ^= 1;
  fs.writeFileSync(path, content);
  fs.truncateSync(path, ALWAYS_VERIFIED_BYTES + pageBytes);
  const backend = open(path);
  // Simulate a crash by copying the store while it is open.
  const crashed = newStorePath();
  fs.cpSync(join(path, ".."), join(crashed, ".."), { recursive: true });
  await backend.close();
  await open(path).close();
  assert.throws(() => open(crashed), { file: crashed, offset: overflowPage });
});

test("a bucket with a corrupt name is not recreated, even in a large store", async () => {
  const path = newStorePath();
  await fill(path);
  const content = fs.readFileSync(path, "latin1").replaceAll("lease\0", "leasf\0");
  fs.writeFileSync(path, content, "latin1");
  fs.truncateSync(path, 2 * ALWAYS_VERIFIED_BYTES);
  assert.throws(() => open(path), /unknown bucket "leasf/);
});

test("a store with leaked pages can still be sent, and reports why it cannot be defragmented", async () => {
  const path = newStorePath();
  await fill(path);
  const content = fs.readFileSync(path);
  // Allocates 100 more pages in both meta pages without listing them as free.
  for (const at of [144, pageBytesOf(content) + 144]) {
    content.writeUInt32LE(content.readUInt32LE(at) + 100, at);
  }
  fs.writeFileSync(path, Buffer.concat([content, Buffer.alloc(100 * pageBytesOf(content))]));
  assert.equal(verifyFile(path, "records").leaked, 100);
  const backend = open(path);
  await assert.rejects(backend.defragment(), /free list is incomplete/);
  const copy = await backend.copy(`${path}.copy`);
  assert.equal(copy.sizeBytes, fs.statSync(path).size);
  copy.view.close();
  copy.close();
  await backend.close();
});

for (const pageSize of [16_384, 65_536]) {
  test(`a store from a host with pages of ${pageSize} bytes works`, async () => {
    const path = newStorePath();
    await openLmdb(path, { noSubdir: true, overlappingSync: false, pageSize }).close();
    await fill(path);
    assert.equal(pageBytesOf(fs.readFileSync(path)), pageSize);
    assert.equal(verifyFile(path, "records").leaked, 0);
    const revisions = new LmdbRevisions(path);
    const view = revisions.openView();
    for (let main = 2; main < 2 + RECORDS; main++) {
      const copy = new Uint8Array(view.copies!.find(main, 0));
      view.copies!.copyFound(copy, 0);
      assert.equal(Buffer.compare(copy, valueAt(main)), 0);
    }
    view.close();
    await revisions.close();
    const backend = open(path);
    await exercise(backend);
    await backend.close();
    assert.equal(verifyFile(path, "records").leaked, 0);
  });
}
