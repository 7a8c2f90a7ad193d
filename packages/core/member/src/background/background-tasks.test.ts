import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler, StopStack } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { BackgroundTasks, type BackgroundTasksOptions } from "./background-tasks.ts";

const MIB = 1 << 20;
const SNAPSHOT_COUNT = 10;

function fixture({ quotaMib = 100, sizeMib = 1, appliedIndex = 1, isCheckpointPending = false }) {
  const time = new FakeTime();
  const histogram = { observe() {} };
  const backend = {
    sizeBytes: sizeMib * MIB,
    pendingBytes: 1,
    pendingOperations: 1,
    durableAppliedIndex: 0,
    commitsCount: 0,
    commit: () => void backend.commitsCount++,
  };
  const store = {
    quotaBytes: quotaMib * MIB,
    appliedIndex,
    revision: 1,
  };
  const tasks = new BackgroundTasks({
    disk: {
      backend,
      store,
      snapshot: { index: 0 },
      log: { firstIndex: () => 1, term: () => 0 },
      wal: { writtenBytes: 0, writeCommitIndex() {} },
    },
    settings: {
      autoCompaction: null,
      snapshotCount: SNAPSHOT_COUNT,
      backendBatchIntervalMs: 100,
      backendBatchLimit: 10_000,
      defersSmallCommits: true,
      compactionBatchLimit: 1000,
      compactionSleepIntervalMs: 10,
    },
    checkpoints: { isPending: isCheckpointPending, check() {} },
    metrics: { backendCommitDuration: histogram, dbCompactionPause: histogram },
    clock: time,
    timers: time,
    scheduler: new Scheduler({ clock: time, timers: time }),
    guarded: (action: () => void) => action(),
    stops: { tasks: new StopStack(), afterLoop: new StopStack() },
  } as unknown as BackgroundTasksOptions);
  return {
    commitDelayMs(): number {
      tasks.commits.touch();
      while (backend.commitsCount === 0) time.advance(10);
      return time.monotonicMs();
    },
  };
}

test("within a tenth of the quota or 4 MiB, commits are not deferred", () => {
  for (const [quotaMib, sizeMib, isNear] of [
    [100, 89, false],
    [100, 91, true],
    [10, 5, false],
    [10, 7, true],
    [Infinity, 10_000, false],
  ] as const) {
    const delayMs = fixture({ quotaMib, sizeMib }).commitDelayMs();
    assert.equal(delayMs, isNear ? 100 : 1000, `${sizeMib} of ${quotaMib} MiB`);
  }
});

test("a commit is not deferred while a snapshot or a checkpoint is due", () => {
  assert.equal(fixture({ appliedIndex: SNAPSHOT_COUNT }).commitDelayMs(), 100);
  assert.equal(fixture({ isCheckpointPending: true }).commitDelayMs(), 100);
});
