import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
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
  const backend = { commitsCount: 0, pendingBytes: 1, lastCommitMs: 0, flush() {} };
  const store = {
    isLarge: false,
    revision: 10,
    counters: { compactedRevisionsTotal: 0 },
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
    isNearQuota: () => false,
  });
  const told: number[] = [];
  for (const revision of [10, 11]) jobs.whenDone(revision, () => told.push(revision));
  jobs.wake();
  return { jobs, state, steps, time, told, store, backend, scheduler };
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

/** A compaction that never runs out of obsolete revisions, on a disk that the test controls. */
function pacedCompaction({ pacesCompactions = true, isNearQuota = false } = {}) {
  const time = new FakeTime();
  const counters = { compactedRevisionsTotal: 0, putsTotal: 0, deletesTotal: 0 };
  const flushes: ((error: null) => void)[] = [];
  const backend = {
    commitsCount: 0,
    pendingBytes: 1,
    lastCommitMs: 0,
    flush: flushes.push.bind(flushes),
  };
  const store = {
    counters,
    revision: 10,
    isCompactionDue: true,
    finishedCompactRevision: 0,
    runCompactionSlice(revisions: number, deletions: number) {
      counters.compactedRevisionsTotal += Math.min(revisions, deletions);
      return true;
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
    scheduler: new Scheduler({ clock: time, timers: time }),
    timers: time,
    logger: recordLog().log,
    settings: { compactionSleepIntervalMs: 10, compactionBatchLimit: 1000, pacesCompactions },
    guarded: (action) => action(),
    commit: () => {},
    isNearQuota: () => isNearQuota,
  });
  jobs.wake();
  const deletionsIn100Ms = (): number => {
    const before = counters.compactedRevisionsTotal;
    time.advance(100);
    return counters.compactedRevisionsTotal - before;
  };
  const afterCommit = (durationMs: number): number => {
    backend.lastCommitMs = durationMs;
    for (const done of flushes.splice(0)) done(null);
    return deletionsIn100Ms();
  };
  return { afterCommit, counters, deletionsIn100Ms, jobs };
}

test("a paced compaction waits for each step's commit, whose duration sizes the next step", () => {
  const { afterCommit, deletionsIn100Ms } = pacedCompaction();
  assert.deepEqual([deletionsIn100Ms(), deletionsIn100Ms()], [16, 0]);
  assert.deepEqual([20, 20, 55, 200].map(afterCommit), [64, 256, 256, 128]);
});

test("a paced compaction deletes two more revisions for each write", () => {
  const { afterCommit, counters, deletionsIn100Ms } = pacedCompaction();
  deletionsIn100Ms();
  counters.putsTotal += 10;
  assert.deepEqual([deletionsIn100Ms(), afterCommit(20)], [0, 64 + 20]);
  counters.putsTotal += 1500;
  assert.equal(deletionsIn100Ms(), 3000);
});

test("a compaction is not paced with explicit flags, near the quota, or while it is urgent", () => {
  const urgent = pacedCompaction();
  // Urgent batches have no delay, so fake time would never advance.
  Object.defineProperty(urgent.jobs, "isUrgent", {
    get: () => urgent.counters.compactedRevisionsTotal < 5000,
  });
  assert.equal(urgent.deletionsIn100Ms(), 5000 + 16);
  for (const options of [{ pacesCompactions: false }, { isNearQuota: true }]) {
    assert.equal(pacedCompaction(options).deletionsIn100Ms(), 10_000);
  }
});

test("a physical compaction is paced unless its client has a short timeout", () => {
  const pacedCount = pacedCompaction().deletionsIn100Ms();
  for (const timeoutMs of [5000, 60_000, null]) {
    const { deletionsIn100Ms, jobs } = pacedCompaction();
    jobs.whenDone(5, () => {}, timeoutMs);
    assert.equal(deletionsIn100Ms(), timeoutMs === 5000 ? 10_000 : pacedCount);
  }
});
