import assert from "node:assert/strict";
import { test } from "node:test";
import { messageOf } from "@kvorum/base";
import { searchSeeds, testSeeds } from "@kvorum/base/testing";
import { type RunResult, randomRun } from "./random-run.ts";

const DEFAULT_SEEDS = 60;
const seeds = searchSeeds(`${DEFAULT_SEEDS}`);
const STEPS = 1500;
const LONG_STEPS = 15_000;

function runSeed(seed: number, stepsCount: number): RunResult {
  try {
    return randomRun(seed, stepsCount);
  } catch (error) {
    throw new Error(`seed ${seed}: ${messageOf(error)}`, { cause: error });
  }
}

test("a cluster keeps every invariant through random faults and recovers afterwards", () => {
  const total = { reads: 0, applied: 0, snapshots: 0, elections: 0, crashes: 0, confChanges: 0 };
  for (const seed of seeds) {
    const { counts } = runSeed(seed, STEPS);
    for (const key of Object.keys(total) as (keyof typeof total)[]) total[key] += counts[key];
  }
  // Guard against runs that exercise nothing. A small sample can lack an event by chance.
  if (seeds.length < DEFAULT_SEEDS) return;
  for (const [what, count] of Object.entries(total)) {
    assert.ok(count > (seeds.length - 1) / 2, `only ${count} ${what}`);
  }
});

// A short run has a median of two elections, and some bugs need a series of them.
test("one seed in ten keeps every invariant through a long run", () => {
  for (const seed of testSeeds("10")) if (seed % 10 === 0) runSeed(seed, LONG_STEPS);
});

test("a removed member that campaigns does not keep the only electable member's term stale", () => {
  assert.equal(randomRun(802983830, LONG_STEPS).isStuck, false);
});

test("followers catch up on a long log, one entry at a time", () => {
  assert.equal(randomRun(2053636030, LONG_STEPS).isStuck, false);
});

test("an entry that was applied early enters no snapshot while storage has a conflicting one", () => {
  assert.doesNotThrow(() => randomRun(892203306, STEPS));
});

test("a follower can commit an old entry that a log with a later term lacks", () => {
  assert.equal(randomRun(1853138779, STEPS).isStuck, false);
});

test("a leader that was removed and then added again catches up", () => {
  assert.equal(randomRun(1929286459, STEPS).isStuck, false);
});
