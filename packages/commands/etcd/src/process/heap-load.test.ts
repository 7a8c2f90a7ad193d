import assert from "node:assert/strict";
import { test } from "node:test";
import { CALM_MS, HEAVY_BYTES_PER_SECOND, HeapLoad } from "./heap-load.ts";

/** Returns a function that runs a load, given as a multiple of the threshold, and reports the result. */
function setUp() {
  const load = new HeapLoad(0);
  let nowMs = 0;
  return (share: number, durationMs: number, idleShare = 0.3): boolean => {
    for (const endMs = nowMs + durationMs; nowMs < endMs;) {
      nowMs += 100;
      load.idled(100 * idleShare);
      load.collected((share * HEAVY_BYTES_PER_SECOND) / 10, nowMs);
    }
    return load.isHeavy(nowMs);
  };
}

test("a heavy load is noticed within its first second, and a lighter one never counts", () => {
  const run = setUp();
  assert.equal(run(0.8, 60_000), false);
  assert.equal(run(10, 200), true);
});

test("a load stays heavy until it has fallen well below the threshold for a while", () => {
  const run = setUp();
  run(10, 1000);
  assert.equal(run(0.8, 60_000), true);
  assert.equal(run(0.3, CALM_MS / 2), true);
  assert.equal(run(0.3, CALM_MS), false);
});

test("a saturated event loop is a heavy load even with little garbage", () => {
  const run = setUp();
  assert.equal(run(0.1, 60_000), false);
  assert.equal(run(0.1, 500, 0), false);
  assert.equal(run(0.1, 2000, 0), true);
  assert.equal(run(0.1, 2 * CALM_MS), false);
});

test("idle time is a share of the whole time between collections", () => {
  const load = new HeapLoad(0);
  load.idled(400);
  load.collected(0, 5000);
  assert.equal(load.isHeavy(5000), true);
});
