import assert from "node:assert/strict";
import { test } from "node:test";
import { HistoryWindow } from "./history-window.ts";
import { nextStep, type SpaceState } from "./policy.ts";

const MIB = 1 << 20;
const HOUR_MS = 3_600_000;
const NOW_MS = 10 * HOUR_MS;
const defragOnly = { autoDefrag: true, autoSpaceRecovery: false };
const recoveryOnly = { autoDefrag: false, autoSpaceRecovery: true };
const both = { autoDefrag: true, autoSpaceRecovery: true };

/** The sizes are in MiB, and the quota is 1000 MiB. */
function state(size: number, inUse: number, changes: Partial<SpaceState> = {}): SpaceState {
  return {
    nowMs: NOW_MS,
    localId: 1n,
    memberIds: [1n, 2n, 3n],
    sizeBytes: size * MIB,
    sizeInUseBytes: inUse * MIB,
    quotaBytes: 1000 * MIB,
    revision: 1000,
    compactRevision: 200,
    compactableRevision: 900,
    isCompacting: false,
    noSpaceIds: [],
    isCorrupt: false,
    lastDefrag: null,
    disarmTimesMs: [],
    maxDisarms: 3,
    ...changes,
  };
}

const none = { action: "none" };
const defragment = { action: "defragment", isUrgent: false };
const blocked = (blocker: string) => ({ action: "blocked", blocker });
const alarm = { noSpaceIds: [1n] };

test("--auto-defrag needs half of the file and 100 MiB free, or a tenth near the quota", () => {
  for (const [size, inUse, expected] of [
    [200, 100, defragment],
    [200, 101, none],
    [150, 51, none],
    [810, 729, defragment],
    [810, 730, none],
    [800, 500, none],
  ] as const) {
    assert.deepEqual(nextStep(defragOnly, state(size, inUse)), expected, `${inUse} of ${size}`);
  }
  assert.deepEqual(nextStep(recoveryOnly, state(200, 100)), none);
});

test("--auto-defrag runs at most hourly outside an alarm, and not during a compaction", () => {
  const after = (elapsedMs: number, changes: Partial<SpaceState> = {}, hasFailed = false) =>
    nextStep(
      defragOnly,
      state(400, 100, { lastDefrag: { atMs: NOW_MS - elapsedMs, hasFailed }, ...changes }),
    );
  assert.deepEqual(after(HOUR_MS - 1), none);
  assert.deepEqual(after(HOUR_MS), defragment);
  assert.deepEqual(after(HOUR_MS, { isCompacting: true }), none);
  assert.deepEqual(after(1, alarm), defragment);
  assert.deepEqual(after(1, alarm, true), none);
});

test("--auto-defrag alone never compacts or disarms", () => {
  assert.deepEqual(nextStep(defragOnly, state(1000, 1000, alarm)), none);
  assert.deepEqual(nextStep(defragOnly, state(10, 10, alarm)), none);
});

test("recovery starts at 90 % of the quota and halves the history", () => {
  const step = (changes: Partial<SpaceState>) => nextStep(recoveryOnly, state(900, 890, changes));
  assert.deepEqual(nextStep(recoveryOnly, state(899, 890)), none);
  assert.deepEqual(step({}), { action: "compact", revision: 600 });
  assert.deepEqual(step({ compactRevision: -1 }), { action: "compact", revision: 500 });
  assert.deepEqual(step({ isCompacting: true }), none);
  assert.deepEqual(step({ quotaBytes: Number.POSITIVE_INFINITY }), none);
});

test("recovery keeps the minimum history and reports why it cannot continue", () => {
  const step = (changes: Partial<SpaceState>) => nextStep(recoveryOnly, state(950, 950, changes));
  assert.deepEqual(step({ compactableRevision: 250 }), { action: "compact", revision: 250 });
  assert.deepEqual(step({ compactableRevision: 200 }), blocked("min_history"));
  assert.deepEqual(step({ compactRevision: -1, compactableRevision: 0 }), blocked("min_history"));
  assert.deepEqual(step({ compactRevision: 1000 }), blocked("live_data"));
});

test("recovery defragments instead of compacting if that is enough", () => {
  const lastDefrag = { atMs: NOW_MS - 1, hasFailed: false };
  assert.deepEqual(nextStep(recoveryOnly, state(950, 790, { lastDefrag })), defragment);
  assert.deepEqual(nextStep(recoveryOnly, state(850, 790, alarm)), {
    action: "defragment",
    isUrgent: true,
  });
  // The gain is too small to be sure that the file ends up below 80 %.
  assert.equal(nextStep(recoveryOnly, state(801, 799, alarm)).action, "compact");
});

test("a failed defragmentation is retried after a minute", () => {
  const after = (elapsedMs: number) =>
    nextStep(both, state(950, 100, { lastDefrag: { atMs: NOW_MS - elapsedMs, hasFailed: true } }));
  assert.deepEqual(after(59_999), blocked("defrag_failed"));
  assert.deepEqual(after(60_000), defragment);
});

test("a member disarms its alarm and those of removed members, but no other", () => {
  const step = (noSpaceIds: bigint[]) => nextStep(recoveryOnly, state(799, 799, { noSpaceIds }));
  assert.deepEqual(step([1n, 2n]), { action: "disarm", memberId: 1n });
  assert.deepEqual(step([2n, 9n]), { action: "disarm", memberId: 9n });
  assert.deepEqual(step([2n]), blocked("other_alarm"));
  assert.equal(nextStep(recoveryOnly, state(800, 800, alarm)).action, "compact");
});

test("a member disarms at most three times an hour", () => {
  const step = (oldestAgeMs: number) =>
    nextStep(
      recoveryOnly,
      state(100, 100, { ...alarm, disarmTimesMs: [NOW_MS - oldestAgeMs, NOW_MS - 2, NOW_MS - 1] }),
    );
  assert.deepEqual(step(HOUR_MS - 1), blocked("disarm_limit"));
  assert.deepEqual(step(HOUR_MS), { action: "disarm", memberId: 1n });
});

test("nothing is done under a CORRUPT alarm", () => {
  for (const [size, inUse] of [
    [1000, 1000],
    [1000, 10],
    [10, 10],
  ] as const) {
    const corrupt = state(size, inUse, { ...alarm, isCorrupt: true });
    assert.deepEqual(nextStep(both, corrupt), blocked("corrupt"));
  }
});

test("the history window never yields a revision that is newer than the window", () => {
  const window = new HistoryWindow(300_000);
  // One revision per millisecond, so that a revision equals its time.
  for (let nowMs = 1000; nowMs < 1_000_000; nowMs += 100) {
    const revision = window.observe(nowMs, nowMs);
    if (nowMs < 301_000) assert.equal(revision, 0);
    else assert.ok(revision <= nowMs - 300_000 && revision > nowMs - 303_000, `at ${nowMs}`);
  }
  assert.equal(new HistoryWindow(0).observe(5, 42), 42);
});
