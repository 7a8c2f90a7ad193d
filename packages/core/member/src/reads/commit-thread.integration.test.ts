import assert from "node:assert/strict";
import * as fs from "node:fs";
import * as os from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { bytesToLatin1, utf8ToBytes } from "@kvorum/base";
import { unreferencedTimers } from "@kvorum/base/system";
import { LMDB_FILE, LmdbBackend, type StorageError } from "@kvorum/storage";
import { openCommitThread } from "./commit-thread.ts";

const CHANGES = 25_000;

function site() {
  const directory = fs.mkdtempSync(join(os.tmpdir(), "kvorum-commits-"));
  const failures: StorageError[] = [];
  const threads = { count: 0, isBroken: false };
  const open = (): LmdbBackend =>
    LmdbBackend.open({
      directory,
      timers: unreferencedTimers,
      onFailure: (error) => failures.push(error),
      openCommitThread: () => {
        threads.count++;
        const thread = openCommitThread();
        if (!threads.isBroken) return thread;
        const path = join(directory, LMDB_FILE, "no directory");
        return { ...thread, commit: ({ isSynced }) => thread.commit({ path, isSynced }) };
      },
    });
  return { directory, failures, threads, open };
}

function flushed(backend: LmdbBackend): Promise<StorageError | null> {
  return new Promise((resolve) => {
    backend.flush(resolve);
  });
}

/** Writes an entry that changes a large number of keys, and also writes to another bucket. */
function writeLargeEntry(backend: LmdbBackend, main: number): void {
  backend.holdCommits();
  for (let sub = 0; sub < CHANGES; sub++) {
    backend.putRevision(main, sub, sub % 2 === 0, utf8ToBytes(`key ${sub}`));
  }
  backend.put("lease", utf8ToBytes("new"), utf8ToBytes("1"));
  backend.delete("lease", utf8ToBytes("old"));
  backend.setApplied({ index: main, term: 3, confState: null });
  backend.releaseCommits();
}

test("a batch with a very large entry is written by a worker thread in one transaction", async () => {
  const { directory, failures, threads, open } = site();
  let backend = open();
  backend.put("lease", utf8ToBytes("old"), utf8ToBytes("0"));
  assert.equal(await flushed(backend), null);
  assert.equal(threads.count, 0);
  writeLargeEntry(backend, 7);
  const flush = flushed(backend);
  backend.putRevision(8, 0, false, utf8ToBytes("meanwhile"));
  assert.equal(bytesToLatin1(backend.getRevision(7, 100)!), "key 100");
  assert.equal(await flush, null);
  assert.deepEqual([threads.count, backend.durableAppliedIndex], [1, 7]);
  writeLargeEntry(backend, 9);
  await backend.close();
  assert.equal(threads.count, 2);
  backend = open();
  for (const main of [7, 9]) {
    for (let sub = 0; sub < CHANGES; sub += 1000) {
      assert.equal(bytesToLatin1(backend.getRevision(main, sub)!), `key ${sub}`);
    }
    assert.equal(backend.getRevision(main, CHANGES), undefined);
  }
  assert.equal(bytesToLatin1(backend.getRevision(8, 0)!), "meanwhile");
  assert.equal(backend.get("lease", utf8ToBytes("old")), undefined);
  assert.equal(bytesToLatin1(backend.get("lease", utf8ToBytes("new"))!), "1");
  await backend.close();
  assert.deepEqual(failures, []);
  fs.rmSync(directory, { recursive: true });
});

test("a write failure in the commit thread fails the backend", async () => {
  const { directory, failures, threads, open } = site();
  const backend = open();
  threads.isBroken = true;
  writeLargeEntry(backend, 7);
  const error = await flushed(backend);
  assert.equal(error?.code, "engine-failed");
  assert.deepEqual(failures, [error]);
  await backend.close();
  fs.rmSync(directory, { recursive: true });
});

test("writes that accumulate during a defragmentation are written to the new file by a worker thread", async () => {
  const { directory, failures, threads, open } = site();
  let backend = open();
  writeLargeEntry(backend, 1);
  assert.equal(await flushed(backend), null);
  const defragmented = backend.defragment();
  const recordOf = (sub: number) => Buffer.alloc(900_000, sub);
  for (let sub = 0; sub < 40; sub++) backend.putRevision(2, sub, false, recordOf(sub));
  const flush = flushed(backend);
  await defragmented;
  assert.deepEqual([await flush, threads.count], [null, 2]);
  assert.ok(recordOf(7).equals(backend.getRevision(2, 7)!));
  backend.putRevision(3, 0, false, utf8ToBytes("later"));
  await backend.close();
  backend = open();
  for (let sub = 0; sub < 40; sub++) assert.ok(recordOf(sub).equals(backend.getRevision(2, sub)!));
  assert.equal(bytesToLatin1(backend.getRevision(3, 0)!), "later");
  await backend.close();
  assert.deepEqual(failures, []);
  fs.rmSync(directory, { recursive: true });
});
