import assert from "node:assert/strict";
import { test } from "node:test";
import { canLead, DiskStalls, isStalledSync } from "./disk-stalls.ts";

const SETTINGS = { heartbeatIntervalMs: 100, electionTimeoutMs: 1000, behindTicks: 20 };
const UP = { isLearner: false, isConnected: true, isStalled: false, needsSnapshot: false };
const DOWN = { ...UP, isConnected: false };
const LEARNER = { ...UP, isLearner: true };
const STALLED = { ...UP, isStalled: true };
const WAITING = { ...UP, needsSnapshot: true };
const WAITING_LEARNER = { ...WAITING, isLearner: true };

/** The WAL stalls at time 0, and one entry is appended per tick. */
const STALL = {
  isLeader: true,
  tickMs: 100,
  appliesUntilMs: Infinity,
  commitsUntilMs: Infinity,
  storeHangsAtMs: Infinity,
  peers: [UP, UP],
};

/** Returns the time at which each decision is first made. */
function decisions(changes: Partial<typeof STALL>) {
  const { isLeader, tickMs, appliesUntilMs, commitsUntilMs, storeHangsAtMs, peers } = {
    ...STALL,
    ...changes,
  };
  const stalls = new DiskStalls(SETTINGS);
  const first: Record<string, number> = {};
  for (let nowMs = tickMs; nowMs <= 70_000; nowMs += tickMs) {
    const committedIndex = Math.min(nowMs, commitsUntilMs);
    const appliedIndex = Math.min(committedIndex, appliesUntilMs);
    const log = { lastIndex: nowMs, storedIndex: 0, appliedIndex, committedIndex };
    const ages = { syncAgeMs: nowMs, commitAgeMs: Math.max(0, nowMs - storeHangsAtMs) };
    stalls.tick({ ...ages, isLeader, elapsedMs: tickMs, log, clusterIndex: committedIndex });
    if (stalls.blocksApplying) first["behind"] ??= nowMs;
    if (stalls.handoverReason(() => peers) !== null) first["handover"] ??= nowMs;
  }
  return first;
}

// biome-ignore format: one row per case
const CASES: [string, Partial<typeof STALL>, Record<string, number>][] = [
  ["a follower that applies", { isLeader: false }, {}],
  ["a follower that cannot apply", { isLeader: false, appliesUntilMs: 3000 }, { behind: 5100 }],
  ["a leader that cannot apply", { appliesUntilMs: 3000 }, { handover: 4100 }],
  ["a leader without a quorum of others", { appliesUntilMs: 0, peers: [UP, DOWN, LEARNER] }, {}],
  ["a leader with half of the voters", { appliesUntilMs: 0, peers: [UP, UP, DOWN] }, {}],
  ["a leader whose followers stop committing", { appliesUntilMs: 0, commitsUntilMs: 300 }, {}],
  ["a leader that applies", {}, {}],
  ["a leader whose store commit hangs", { storeHangsAtMs: 2000 }, { handover: 52_000 }],
  ["a follower whose store commit hangs", { isLeader: false, storeHangsAtMs: 0 }, {}],
  ["a leader that owes a learner a snapshot", { peers: [UP, UP, WAITING_LEARNER] }, { handover: 50_100 }],
  ["a leader that owes a spare voter a snapshot", { peers: [UP, UP, UP, WAITING] }, { handover: 50_100 }],
  ["a leader that skips ticks", { tickMs: 500, peers: [UP, UP, WAITING_LEARNER] }, { handover: 50_500 }],
  ["a leader that owes an absent voter a snapshot", { peers: [UP, UP, UP, { ...DOWN, needsSnapshot: true }] }, {}],
  ["a leader whose quorum needs a snapshot", { commitsUntilMs: 0, peers: [UP, WAITING] }, { handover: 5000 }],
  ["a leader that cannot apply and whose quorum needs a snapshot", { appliesUntilMs: 0, commitsUntilMs: 300, peers: [UP, WAITING] }, { handover: 5000 }],
  ["a leader and of the only follower that needs no snapshot", { commitsUntilMs: 0, peers: [STALLED, WAITING] }, {}],
  ["a leader without commits that owes a learner a snapshot", { commitsUntilMs: 0, peers: [UP, UP, WAITING_LEARNER] }, {}],
];

for (const [name, changes, expected] of CASES) {
  test(`stalled disk of ${name}`, () => assert.deepEqual(decisions(changes), expected));
}

test("the age of a sync first starts probes, then holds writes, and then counts as a stall", () => {
  const stalls = new DiskStalls(SETTINGS);
  for (const [ageMs, ...expected] of [
    [100, false, false, false],
    [999, true, false, false],
    [1000, true, true, false],
    [4999, true, true, false],
    [5000, true, true, true],
  ] as const) {
    assert.deepEqual(
      [stalls.mayMissEntries(ageMs), stalls.holdsClientWrites(ageMs, true), isStalledSync(ageMs)],
      expected,
    );
    assert.equal(stalls.holdsClientWrites(ageMs, false), false);
  }
});

test("a successor is a connected voter that is not stalled and needs no snapshot", () => {
  assert.deepEqual([UP, DOWN, LEARNER, STALLED, WAITING].filter(canLead), [UP]);
});

test("after a change of leader, a stalled sync holds writes until it finishes", () => {
  const stalls = new DiskStalls(SETTINGS);
  const holds = () => [4999, 5000].map((ageMs) => stalls.holdsClientWrites(ageMs, false));
  stalls.leaderChanged(0);
  assert.deepEqual(holds(), [false, false]);
  stalls.leaderChanged(4000);
  assert.deepEqual(holds(), [false, true]);
  stalls.synced();
  assert.deepEqual(holds(), [false, false]);
});
