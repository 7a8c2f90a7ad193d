import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "@kvorum/base";
import { FakeTime, settled } from "@kvorum/base/testing";
import type { Store } from "@kvorum/store";
import { Gauge, Histogram } from "@kvorum/telemetry";
import { recordLog } from "../testing/fakes.ts";
import { CompactionJobs } from "./compaction-jobs.ts";

/** Sets up a compaction to revision 10 that takes two slices. */
function compaction(compactionBatchLimit = 1, budgetMs?: number) {
  const steps: (number | "commit")[] = [];
  const time = new FakeTime();
  const scheduler = new Scheduler({ clock: time, timers: time }, budgetMs);
  const state = { slicesLeft: 2, finishedCompactRevision: 0 };
  const flushes: ((error: null) => void)[] = [];
  const backend = { commitsCount: 0, pendingBytes: 1, flush: flushes.push.bind(flushes) };
  const store = {
    isLarge: false,
    revision: 10,
    isCompactionHeld: false,
    get isCompactionDue() {
      return state.slicesLeft > 0;
    },
    get finishedCompactRevision() {
      return state.finishedCompactRevision;
    },
    runCompactionSlice: (revisions: number) => {
      steps.push(revisions);
      if (--state.slicesLeft === 0) state.finishedCompactRevision = 10;
      return state.slicesLeft > 0;
    },
  };
  const jobs = new CompactionJobs({
    store: store as unknown as Store,
    backend,
    clock: time,
    metrics: {
      dbCompactionPause: new Histogram([]),
      dbCompactionDuration: new Histogram([]),
      dbCompactionLast: new Gauge(),
    },
    scheduler,
    timers: time,
    logger: recordLog().log,
    settings: { compactionSleepIntervalMs: 10, compactionBatchLimit },
    guarded: (action) => action(),
    commit: () => steps.push("commit"),
  });
  const told: number[] = [];
  for (const revision of [10, 11]) jobs.whenDone(revision, () => told.push(revision));
  jobs.wake();
  return { jobs, state, steps, time, told, store, backend, scheduler, flushes };
}

test("compaction waiters are notified when the deletions are done", () => {
  const { jobs, time, told } = compaction();
  time.advance(10);
  assert.equal(told.length, 0);
  time.advance(10);
  assert.deepEqual(told, [10]);
  jobs.whenDone(10, () => told.push(0));
  assert.deepEqual(told, [10, 0]);
});

test("compaction waiters are notified when an already compacted store replaces the current one", () => {
  const { jobs, state, time, told } = compaction();
  time.advance(10);
  Object.assign(state, { slicesLeft: 0, finishedCompactRevision: 10 });
  jobs.wake();
  assert.deepEqual(told, [10]);
});

test("a batch takes several slices and is followed by one commit and one delay", () => {
  const { state, steps, time, told } = compaction(600);
  state.slicesLeft = 5;
  time.advance(19);
  assert.deepEqual(steps.splice(0), [250, 250, 100, "commit"]);
  time.advance(10);
  assert.deepEqual(steps, [250, 250, "commit"]);
  assert.deepEqual(told, [10]);
});

test("a large store's compaction waits for commits, but keeps ahead of the writes", () => {
  const { state, steps, time, store, backend } = compaction(20);
  store.isLarge = true;
  state.slicesLeft = 100;
  const batches = (): number => {
    time.advance(1000);
    return steps.splice(0).filter((step) => step === "commit").length;
  };
  assert.deepEqual([batches(), batches()], [2, 0]);
  store.revision += 30;
  assert.equal(batches(), 3);
  backend.commitsCount++;
  assert.equal(batches(), 2);
  backend.pendingBytes = 0;
  assert.equal(batches(), 93);
});

test("a compaction yields when the scheduler's budget is spent, unless writes would outrun it", () => {
  const { scheduler, state, steps, time, store } = compaction(1000, 0);
  store.isLarge = true;
  state.slicesLeft = 100;
  const stepsPerIteration: number[] = [];
  const observe = (): boolean => {
    if (steps.length > 0 && stepsPerIteration.push(steps.splice(0).length) === 2)
      store.revision += 50;
    return stepsPerIteration.length < 4;
  };
  time.after(10, () => scheduler.post("background", observe));
  time.advance(10);
  assert.deepEqual(stepsPerIteration, [1, 1, 4, 1]);
});

function startDrain(jobs: CompactionJobs): () => Promise<boolean> {
  let isDone = false;
  void jobs.drain().then(() => (isDone = true));
  return () => settled().then(() => isDone);
}

test("drain() runs the batches without delays, and waits for their commit", async () => {
  const { flushes, jobs, state, time } = compaction();
  state.slicesLeft = 50;
  const isDone = startDrain(jobs);
  time.advance(5);
  assert.deepEqual([state.slicesLeft, await isDone()], [0, false]);
  flushes[0]!(null);
  assert.equal(await isDone(), true);
});

test("drain() does not wait for a compaction that a reader holds", async () => {
  const { flushes, jobs, store } = compaction();
  store.isCompactionHeld = true;
  const isDone = startDrain(jobs);
  flushes[0]!(null);
  assert.equal(await isDone(), true);
});

test("drain() waits for a slow disk only until its timeout, or until the member stops", async () => {
  const { jobs, state, store, time } = compaction(20);
  store.isLarge = true;
  state.slicesLeft = 100;
  const isDone = startDrain(jobs);
  time.advance(1999);
  assert.equal(await isDone(), false);
  time.advance(1);
  assert.deepEqual([state.slicesLeft, await isDone()], [98, true]);
  const isSecondDone = startDrain(jobs);
  jobs.stop();
  assert.equal(await isSecondDone(), true);
});
