/** Runs whole clusters under faults and checks every guarantee. Some seeds run twice. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { IS_DRILL, searchSeeds } from "@kvorum/base/testing";
import { runSeeds } from "./seeds-thread.ts";

const seeds = searchSeeds(IS_DRILL ? "100" : "12");
/**
 * Duration of the fault phase in simulated milliseconds. This is long enough to find most of the
 * bugs that longer runs find, while keeping the whole test to a few minutes.
 */
const DURATION_MS = 2000;
const TWICE_EVERY = 25;

test(`${seeds.length} simulated clusters uphold every guarantee`, async (t) => {
  const { failures, simulatedMs, operations } = await runSeeds({
    seeds,
    durationMs: DURATION_MS,
    twiceEvery: TWICE_EVERY,
  });
  t.diagnostic(`${Math.round(simulatedMs / 1000)} simulated seconds, ${operations} responses`);
  assert.deepEqual(failures, []);
  assert.ok(
    operations > (seeds.length - 1) * 20,
    `only ${operations} requests received a response`,
  );
});
