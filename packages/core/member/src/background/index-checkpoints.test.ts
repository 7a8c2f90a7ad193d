import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { finishSteps } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { RequestError } from "@kvorum/proto";
import type { Store } from "@kvorum/store";
import { IndexCheckpoints } from "./index-checkpoints.ts";
import type { SlicedJobs } from "./sliced-jobs.ts";

function checkpoints(state: Partial<Store>) {
  const time = new FakeTime();
  const ends: { done: () => void; fail: (error: unknown) => void }[] = [];
  const jobs = {
    run: (job: Generator<void, void>, done: () => void, fail: (error: unknown) => void) =>
      void ends.push({
        done: () => {
          finishSteps(job);
          done();
        },
        fail,
      }),
  } as unknown as SlicedJobs;
  const store = {
    compactRevision: -1,
    ...state,
    *writeIndexCheckpoint() {
      time.advance(100);
      yield;
    },
  };
  const failures: unknown[] = [];
  const part = new IndexCheckpoints({
    store: store as Store,
    clock: time,
    jobs,
    failed: (error) => failures.push(error),
  });
  return { part, ends, failures, store, time };
}

test("check() writes a checkpoint once the new records outweigh 256 MiB and 128 bytes per key", () => {
  for (const [keysCount, uncheckpointedBytes, isDue] of [
    [10, 2 ** 28 - 1, false],
    [10, 2 ** 28, true],
    [2 ** 23, 2 ** 30 - 1, false],
    [2 ** 23, 2 ** 30, true],
  ] as const) {
    const { part, ends } = checkpoints({ keysCount, uncheckpointedBytes });
    part.check();
    assert.equal(ends.length, isDue ? 1 : 0, `${uncheckpointedBytes} bytes, ${keysCount} keys`);
  }
});

test("check() writes one checkpoint at a time, in at most 5 % of the time", () => {
  const { part, ends, time } = checkpoints({ keysCount: 1, uncheckpointedBytes: 2 ** 30 });
  part.check();
  part.check();
  ends[0]!.done();
  time.advance(1899);
  part.check();
  assert.equal(ends.length, 1);
  assert.ok(part.isPending);
  time.advance(1);
  part.check();
  assert.equal(ends.length, 2);
});

test("check() postpones a checkpoint until a long entry is applied", () => {
  const { part, ends, store } = checkpoints({
    keysCount: 1,
    uncheckpointedBytes: 2 ** 30,
    hasUnfinishedEntry: true,
  });
  part.check();
  assert.equal(ends.length, 0);
  assert.ok(part.isPending);
  store.hasUnfinishedEntry = false;
  part.check();
  assert.equal(ends.length, 1);
});

test("check() writes a checkpoint after each compaction of a large store", () => {
  for (const isLarge of [false, true]) {
    const { part, ends, store } = checkpoints({ keysCount: 1, uncheckpointedBytes: 0, isLarge });
    assert.equal(part.isPending, false);
    store.compactRevision = 7;
    part.check();
    assert.equal(ends.length, isLarge ? 1 : 0);
    ends[0]?.done();
    assert.equal(part.isPending, false);
  }
});

test("refresh() writes and awaits a checkpoint only if the last one is stale", async () => {
  const fresh = checkpoints({ keysCount: 1, checkpointRevision: 7, revision: 7 });
  await fresh.part.refresh();
  assert.equal(fresh.ends.length, 0);

  const old = checkpoints({ keysCount: 1, checkpointRevision: 6, revision: 7 });
  let isDone = false;
  const refreshed = old.part.refresh().then(() => {
    isDone = true;
  });
  // A checkpoint is already in progress, so a second refresh() returns without waiting.
  await old.part.refresh();
  assert.equal(isDone, false);
  assert.equal(old.ends.length, 1);
  old.ends[0]!.done();
  await refreshed;
});

test("refresh() waits for a valid checkpoint if a compaction has invalidated the last one", async () => {
  for (const [runningRevision, checkpointsCount] of [
    [9, 1],
    [7, 2],
  ] as const) {
    const { part, ends, store } = checkpoints({
      isLarge: true,
      checkpointRevision: 6,
      revision: 9,
    });
    store.compactRevision = 8;
    part.check();
    let isDone = false;
    void part.refresh().then(() => {
      isDone = true;
    });
    for (let i = 0; i < checkpointsCount; i++) {
      await setImmediate();
      assert.equal(isDone, false);
      store.checkpointRevision = i === 0 ? runningRevision : 9;
      ends[i]!.done();
    }
    await setImmediate();
    assert.ok(isDone);
    assert.equal(ends.length, checkpointsCount);
  }
});

test("a checkpoint interrupted by shutdown is not a failure, but any other error is", async () => {
  const { part, ends, failures } = checkpoints({
    keysCount: 1,
    checkpointRevision: 1,
    revision: 2,
  });
  const stopped = part.refresh();
  ends[0]!.fail(new RequestError("Stopped"));
  await stopped;
  assert.deepEqual(failures, []);
  const broken = part.refresh();
  const error = new TypeError("bug");
  ends[1]!.fail(error);
  await broken;
  assert.deepEqual(failures, [error]);
});
