import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { BackendCommits } from "./backend-commits.ts";

function fixture(defersSmallCommits = true) {
  const time = new FakeTime();
  const state = { isAwaited: false, indexWrites: 0 };
  const backend = {
    commitsCount: 0,
    pendingBytes: 3000,
    pendingOperations: 1,
    commit: () => void backend.commitsCount++,
  };
  const commits = new BackendCommits({
    backend,
    wal: { writeCommitIndex: () => void state.indexWrites++ },
    timers: time,
    settings: { backendBatchIntervalMs: 100, backendBatchLimit: 10_000, defersSmallCommits },
    guarded: (action) => action(),
    isAwaited: () => state.isAwaited,
    committed: () => {},
  });
  /** Returns the time from a write until its commit. */
  const delayMs = (): number => {
    const [count, startMs] = [backend.commitsCount, time.monotonicMs()];
    commits.touch();
    while (backend.commitsCount === count) time.advance(10);
    return time.monotonicMs() - startMs;
  };
  return { backend, commits, delayMs, state, time };
}

test("a small batch is committed after a second, unless the interval was set explicitly", () => {
  assert.deepEqual([fixture().delayMs(), fixture(false).delayMs()], [1000, 100]);
});

test("a batch is not deferred if it is large or other work waits for it", () => {
  const { backend, delayMs, state, time } = fixture();
  time.after(250, () => {
    backend.pendingBytes = 256 << 10;
  });
  assert.deepEqual([delayMs(), delayMs()], [300, 100]);
  backend.pendingBytes = 1;
  state.isAwaited = true;
  assert.equal(delayMs(), 100);
  backend.pendingOperations = 10_000;
  assert.equal(delayMs(), 0);
});

test("commits are not deferred until deleted pages are reusable", () => {
  const { commits, delayMs } = fixture();
  commits.commitDeletions();
  assert.deepEqual(Array.from({ length: 4 }, delayMs), [100, 100, 100, 1000]);
});

test("the commit index is written to the log while a batch is deferred", () => {
  const { commits, state, time } = fixture();
  commits.touch();
  time.advance(100);
  assert.equal(state.indexWrites, 1);
  commits.stop();
  time.advance(1000);
  assert.equal(state.indexWrites, 1);
});
