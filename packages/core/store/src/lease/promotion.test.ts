/** Tests incremental promotion, and operations that run between its steps. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { MemoryBackend } from "../testing/memory-backend.ts";
import { PROMOTION_STEP_ROWS, SPREAD_ENDS_PER_SECOND } from "./lease-limits.ts";
import { Lessor } from "./lessor.ts";

const ELECTION_MS = 1000;
const START_MS = 5_000_000;
const SEED = 71;

/** Returns the lessor of a follower, with leases numbered from 1 to `leasesCount`. */
function follower(leasesCount: number, ttlSeconds: (id: number) => number): Lessor {
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 2 });
  for (let id = 1; id <= leasesCount; id++) {
    lessor.grant({ id: BigInt(id), ttlSeconds: ttlSeconds(id), nowMs: 0 });
  }
  return lessor;
}

function promotion(lessor: Lessor, stepRows?: number): Generator<void, void> {
  return lessor.promoteInSteps({ nowMs: START_MS, extendMs: ELECTION_MS }, stepRows);
}

test("each step starts a bounded number of leases", () => {
  const count = 3 * PROMOTION_STEP_ROWS + 1;
  const lessor = follower(count, () => 1_000_000);
  const steps = promotion(lessor);
  // Change every lease's remaining TTL after each step. A lease's expiry time then shows in which
  // step its countdown started.
  for (let step = 1; steps.next().done !== true; step++) {
    const checkpoints = Array.from({ length: count }, (_, i) => {
      return { ID: BigInt(i + 1), remainingTTL: step * 1000 };
    });
    lessor.checkpoint(checkpoints, { isPersistent: false, nowMs: START_MS });
  }
  const started = new Map<number, number>();
  for (let id = 1; id <= count; id++) {
    const { remainingSeconds } = lessor.timeToLive(BigInt(id), START_MS)!;
    const step = Math.floor(remainingSeconds / 1000);
    started.set(step, (started.get(step) ?? 0) + 1);
  }
  assert.equal(Math.max(...started.values()), PROMOTION_STEP_ROWS);
});

test(`leases can be granted, revoked and queried between steps (seed ${SEED})`, () => {
  const random = new SeededRandom(SEED);
  for (let round = 0; round < 20; round++) {
    const where = `round ${round}`;
    const ttls = new Map<bigint, number>();
    const lessor = follower(3000, (id) => {
      const ttl = 5 + random.below(3);
      ttls.set(BigInt(id), ttl);
      return ttl;
    });
    let nowMs = START_MS;
    let lastId = 3000n;
    /**
     * Earliest allowed expiry of each lease. It is exact for leases granted during the promotion.
     */
    const dueMs = new Map<bigint, number>();
    for (const [id, ttl] of ttls) dueMs.set(id, START_MS + ELECTION_MS + ttl * 1000);
    const granted = new Set<bigint>();
    const steps = promotion(lessor, 1 + random.below(500));
    while (steps.next().done !== true) {
      for (let k = random.below(8); k > 0; k--) {
        const id = BigInt(1 + random.below(Number(lastId)));
        if (random.chance(1, 3)) {
          const ttlSeconds = 2 + random.below(9);
          lessor.grant({ id: ++lastId, ttlSeconds, nowMs });
          dueMs.set(lastId, nowMs + ttlSeconds * 1000);
          granted.add(lastId);
        } else if (random.chance(1, 2)) {
          if (dueMs.delete(id)) lessor.remove(id);
        } else assert.equal(lessor.renew(id, nowMs), "not primary");
      }
      nowMs += random.below(20);
      assert.deepEqual(
        lessor.takeExpired(nowMs + 1e9),
        [],
        "no lease expires before the last step",
      );
      assert.deepEqual(lessor.takeCheckpoints(nowMs + 1e9), []);
    }
    assert.equal(lessor.isPrimary, true);

    const endsOf = new Map<number, number>();
    for (const [id, due] of dueMs) {
      const remaining = lessor.timeToLive(id, START_MS)!.remainingSeconds;
      if (granted.has(id)) assert.equal(remaining, Math.floor((due - START_MS) / 1000), where);
      else endsOf.set(remaining, (endsOf.get(remaining) ?? 0) + 1);
    }
    assert.ok(Math.max(...endsOf.values()) <= SPREAD_ENDS_PER_SECOND, `${where}: not spread`);

    const renewed = [...dueMs.keys()][random.below(dueMs.size)]!;
    const ttl = lessor.renew(renewed, nowMs);
    if (typeof ttl === "number") dueMs.set(renewed, nowMs + ttl * 1000);
    for (const untilMs = START_MS + 60_000; nowMs < untilMs; nowMs += 250) {
      for (const id of lessor.takeExpired(nowMs)) {
        assert.ok(dueMs.has(id), `${where}: lease ${id} came back`);
        assert.ok(dueMs.get(id)! <= nowMs, `${where}: lease ${id} ends early`);
        dueMs.delete(id);
        lessor.remove(id);
      }
    }
    assert.deepEqual([...dueMs.keys()], [], `${where}: leases that never end`);
  }
});

test("a demotion cancels the promotion, and a new promotion restarts all leases", () => {
  const lessor = follower(500, () => 10);
  const first = promotion(lessor, 100);
  first.next();
  first.next();
  lessor.demote();
  lessor.grant({ id: 501n, ttlSeconds: 10, nowMs: START_MS });
  assert.equal(first.next().done, true);
  assert.equal(lessor.isPrimary, false);
  assert.equal(lessor.nextExpiryMs, Number.POSITIVE_INFINITY);

  const second = promotion(lessor, 100);
  second.next();
  const third = lessor.promoteInSteps({ nowMs: START_MS + 70_000, extendMs: ELECTION_MS }, 100);
  third.next();
  assert.equal(second.next().done, true);
  assert.equal(lessor.isPrimary, false, "the second promotion was canceled and had no effect");
  while (third.next().done !== true);
  assert.equal(lessor.isPrimary, true);
  assert.deepEqual(lessor.takeExpired(START_MS + 80_999), []);
  const expired = [
    ...lessor.takeExpired(START_MS + 81_000),
    ...lessor.takeExpired(START_MS + 81_000),
  ];
  assert.equal(new Set(expired).size, 501);
});

test("replacing the store cancels the promotion", () => {
  const lessor = follower(500, () => 10);
  const steps = promotion(lessor, 100);
  steps.next();
  lessor.reload(new MemoryBackend());
  assert.equal(steps.next().done, true);
  assert.equal(lessor.isPrimary, false);
});
