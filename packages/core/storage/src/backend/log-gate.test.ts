import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { FakeTime, temporaryDirectory } from "@kvorum/base/testing";
import { raftpb } from "@kvorum/proto";
import { COMMIT_TIMEOUT_MS } from "../limits.ts";
import { MemoryFileSystem } from "../memory-file-system.ts";
import { Wal } from "../wal/wal.ts";
import { LmdbBackend } from "./lmdb-backend.ts";

function fixture(t: TestContext) {
  const directory = temporaryDirectory(t);
  const time = new FakeTime();
  const fileSystem = new MemoryFileSystem();
  const wal = Wal.create({
    fileSystem,
    directory: "/wal",
    metadata: new Uint8Array(),
    segmentBytes: 65_536,
  });
  const options = { directory, timers: time, isSynced: false, onFailure: assert.ifError };
  const backend = LmdbBackend.openGated({
    ...options,
    nowMs: () => time.monotonicMs(),
    logGate: (proceed) => wal.synced.wait(proceed),
  });
  const append = (index: number, term = 1) =>
    wal.append({
      entries: [{ ...raftpb.createEntry(), Index: index, Term: term }],
      hardState: null,
    });
  return {
    time,
    wal,
    backend,
    append,
    sync: () => new Promise((resolve) => wal.syncAsync(resolve)),
    flush: () => new Promise((resolve) => backend.flush(resolve)),
    apply(index: number, term = 1) {
      append(index, term);
      backend.putRevision(index, 0, false, Uint8Array.of(index));
      backend.setApplied({ index, term, confState: null });
      backend.commit();
    },
    async storedIndex() {
      await backend.close();
      const reopened = LmdbBackend.open(options);
      await reopened.close();
      return reopened.durableAppliedIndex;
    },
  };
}

test("a closed batch stays readable while it waits for the WAL, and the wait is not timed", async (t) => {
  const { time, backend, apply, sync, flush, storedIndex } = fixture(t);
  apply(1);
  for (let ms = 0; ms < 2 * COMMIT_TIMEOUT_MS; ms += 100) time.advance(100);
  assert.deepEqual([...backend.getRevision(1, 0)!], [1]);
  assert.equal(backend.commitAgeMs, 0);
  await sync();
  assert.deepEqual([await flush(), backend.lastCommitMs, await storedIndex()], [null, 0, 1]);
});

test("the waiting batches are discarded if the WAL never syncs their entries", async (t) => {
  const { wal, apply, sync, flush, storedIndex } = fixture(t);
  apply(1);
  await sync();
  await flush();
  apply(2);
  const waiting = flush();
  wal.synced.abandon();
  for (const error of [await waiting, await flush()]) assert.ok(error instanceof Error);
  apply(3);
  assert.equal(await storedIndex(), 1);
});

test("a sync of a replaced entry does not release the batch of the entry that replaced it", async (t) => {
  const { wal, append, apply, sync, storedIndex } = fixture(t);
  append(1);
  append(2);
  const syncing = sync();
  apply(1, 2);
  assert.deepEqual(wal.synced.lastEntry, { index: 0, term: 0 });
  await syncing;
  assert.deepEqual(wal.synced.lastEntry, { index: 2, term: 1 });
  wal.synced.abandon();
  assert.equal(await storedIndex(), 0);
});

test("commitAgeMs is the age of the commit that is being written", async (t) => {
  const { time, wal, backend, apply, flush } = fixture(t);
  apply(1);
  time.advance(100);
  wal.sync();
  time.advance(30);
  assert.equal(backend.commitAgeMs, 30);
  await flush();
  assert.equal(backend.commitAgeMs, 0);
  await backend.close();
});
