/** Runs whole clusters under faults and checks every guarantee. Some seeds run twice. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { IS_DRILL, searchSeeds, testSeeds } from "@kvorum/base/testing";
import { TEST_DURATION_MS } from "./plan.ts";
import { runSeeds } from "./seeds-thread.ts";

const seeds = searchSeeds(IS_DRILL ? "200" : "40");
const TWICE_EVERY = 25;

test(`${seeds.length} simulated clusters uphold every guarantee`, async (t) => {
  const { failures, simulatedMs, operations } = await runSeeds({
    seeds,
    durationMs: TEST_DURATION_MS,
    twiceEvery: TWICE_EVERY,
  });
  t.diagnostic(`${Math.round(simulatedMs / 1000)} simulated seconds, ${operations} responses`);
  assert.deepEqual(failures, []);
  // A few selected seeds may have no quorum for most of their time.
  assert.ok(
    operations > (seeds.length - 10) * 150,
    `only ${operations} requests received a response`,
  );
});

// A longer fault phase lets partitions and pauses outlast leases and request timeouts.
test("simulated clusters survive long faults", async () => {
  const options = { seeds: testSeeds(IS_DRILL ? "20" : "2"), durationMs: 15_000 };
  assert.deepEqual((await runSeeds({ ...options, twiceEvery: TWICE_EVERY })).failures, []);
});

for (const [name, seed, durationMs] of [
  [
    "an injected crash that propagates through a microtask kills only its member",
    806787181,
    15_000,
  ],
  ["a member that stops during a defragmentation leaves no timer", 291224195, 3000],
  ["a stopping member starts no fast failover when its leader exits", 458371605, 3000],
  [
    "without pre-vote, a quorum makes progress once a one-way partition is complete",
    1480078901,
    3000,
  ],
  ["an upgrade completes after a MemberAdd that timed out takes effect", 13, 15_000],
] as const) {
  test(name, async () => {
    const options = { seeds: [seed], durationMs, twiceEvery: TWICE_EVERY, isBasic: true };
    assert.deepEqual((await runSeeds(options)).failures, []);
  });
}

// These need the additions of search-plan.ts. If that file changes, they may reach other cases.
for (const [name, seed, durationMs] of [
  ["a leader with a stalled disk may renew a lease that a follower has revoked", 605938949, 15_000],
  ["a lease's checkpoint counts the time on the earlier leader's clock", 225012282, 15_000],
  ["without pre-vote, a member with one peer does not prevent an election", 2072482877, 3000],
  ["a leader that is short of CPU keeps committing writes", 1964340314, 3000],
  ["a compaction just before a stop survives the restart", 623829505, 3000],
  ["a member that stops while a snapshot arrives leaves no timer", 291966034, 15_000],
] as const) {
  test(name, async () => {
    const options = { seeds: [seed], durationMs, twiceEvery: TWICE_EVERY };
    assert.deepEqual((await runSeeds(options)).failures, []);
  });
}
