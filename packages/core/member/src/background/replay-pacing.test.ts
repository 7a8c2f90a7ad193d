import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { ReplayPacing } from "./replay-pacing.ts";

const MIB = 2 ** 20;

/** A store with 4 MiB of free space, whose compaction never finishes by itself. */
function setUp({ isLeader = false } = {}) {
  const time = new FakeTime();
  const store = {
    appliedIndex: 1,
    appliedTerm: 1,
    compactRevision: 0,
    isCompactionDue: false,
    isCompactionHeld: false,
    quotaBytes: 32 * MIB,
  };
  const backend = {
    sizeBytes: 28 * MIB,
    sizeInUseBytes: 28 * MIB,
    pendingBytes: 0,
    flushesCount: 0,
    setApplied() {},
    flush(done: (error: null) => void) {
      backend.flushesCount++;
      done(null);
    },
  };
  const compactions = { isUrgent: false, wake() {} };
  const pacing = new ReplayPacing({
    store,
    backend,
    compactions,
    timers: time,
    guarded: (action) => action(),
  });
  const backlog = {
    unappliedCount: 0,
    queuedBytes: 0,
    resumesCount: 0,
    resume: () => void backlog.resumesCount++,
  };
  const admit = (entryBytes: number): boolean =>
    pacing.admit(entryBytes, isLeader ? { ...backlog, unappliedCount: -1 } : backlog);
  /** Applies the backlog's entries until one has to wait. Returns the number that are left. */
  const apply = (entryBytes: number): number => {
    for (; backlog.unappliedCount > 0; backlog.unappliedCount--) {
      backlog.queuedBytes = backlog.unappliedCount * entryBytes;
      if (!admit(entryBytes)) break;
      backend.pendingBytes += entryBytes;
    }
    return backlog.unappliedCount;
  };
  /** Applies a compaction that `followingCount` committed entries follow. */
  const compact = (followingCount: number): void => {
    backlog.unappliedCount = 1 + followingCount;
    backlog.queuedBytes = 10;
    assert.ok(admit(10));
    backlog.unappliedCount--;
    Object.assign(store, { compactRevision: 5, isCompactionDue: true });
  };
  return { time, backend, compactions, backlog, apply, compact };
}

for (const role of ["leader", "follower"]) {
  test(`a ${role} that keeps up applies all writes that fit during a compaction`, () => {
    const { backlog, apply, compact } = setUp({ isLeader: role === "leader" });
    compact(0);
    backlog.unappliedCount = 3;
    assert.equal(apply(1.3 * MIB), 0);
    backlog.unappliedCount = 1;
    assert.equal(apply(1.3 * MIB), 1, "the fourth write exceeds the quota");
  });
}

test("a member that keeps up with many small writes waits before its file reaches the quota", () => {
  const { backend, backlog, apply, compact } = setUp();
  compact(0);
  do {
    backend.sizeBytes = backend.sizeInUseBytes += backend.pendingBytes;
    backend.pendingBytes = 0;
    backlog.unappliedCount = 1;
  } while (apply(6000) === 0);
  assert.equal(Math.round(backend.sizeBytes / MIB), 30);
});

test("a member that keeps up with many large writes leaves space for the next one", () => {
  const { backend, backlog, apply, compact } = setUp();
  compact(0);
  do {
    backend.sizeBytes = backend.sizeInUseBytes += backend.pendingBytes;
    backend.pendingBytes = 0;
    backlog.unappliedCount = 1;
  } while (apply(0.48 * MIB) === 0);
  assert.ok(backend.sizeBytes + 0.48 * MIB < 32 * MIB, "the next write would raise NOSPACE");
});

test("a replay leaves a margin, although its backlog would just fit", () => {
  const { apply, compact } = setUp();
  compact(30);
  assert.ok(apply(0.1 * MIB) >= 15);
});

test("a wait ends once enough pages are reusable, before the compaction has finished", () => {
  const { time, backend, compactions, backlog, apply, compact } = setUp();
  compact(30);
  apply(0.1 * MIB);
  time.advance(1000);
  assert.deepEqual([backlog.resumesCount, compactions.isUrgent], [0, true]);
  backend.sizeInUseBytes = 16 * MIB;
  time.advance(10);
  assert.deepEqual(
    [backlog.resumesCount, compactions.isUrgent, backend.flushesCount],
    [1, false, 3],
  );
  assert.equal(apply(0.1 * MIB), 0);
});
