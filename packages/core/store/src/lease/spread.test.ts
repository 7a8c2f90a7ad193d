import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { EndSpread } from "./spread.ts";

const SEED = 65;

function spread(requested: readonly number[], endsPerSecond: number): number[] {
  const ends = new EndSpread(endsPerSecond);
  return requested.map((second) => ends.take(second));
}

function counts(ends: readonly number[]): Map<number, number> {
  const result = new Map<number, number>();
  for (const end of ends) result.set(end, (result.get(end) ?? 0) + 1);
  return result;
}

test("expiries above the per-second limit overflow into the following seconds", () => {
  assert.deepEqual(
    [...counts(spread(new Array<number>(2000).fill(60), 750))],
    [
      [60, 750],
      [61, 750],
      [62, 500],
    ],
  );
});

test("an expiry is assigned to the first non-full second at or after the requested one", () => {
  assert.deepEqual(spread([10, 10, 10, 12, 11, 10, 30, 10], 2), [10, 10, 11, 12, 11, 12, 30, 13]);
});

test("long TTLs keep one-second precision and are also spread", () => {
  const long = 9_000_000_000;
  assert.deepEqual(spread([long, 5, long, long], 1), [long, 5, long + 1, long + 2]);
  // The last slot wraps around to the first.
  assert.deepEqual(spread([65_535, 65_535, 65_536], 1), [65_535, 65_536, 65_537]);
});

test(`each expiry gets the earliest second that is below the limit (seed ${SEED})`, () => {
  const random = new SeededRandom(SEED);
  for (let round = 0; round < 200; round++) {
    const perSecond = 1 + random.below(5);
    const requested = Array.from({ length: random.below(60) }, () => 1 + random.below(20));
    const taken = new Map<number, number>();
    spread(requested, perSecond).forEach((end, i) => {
      let expected = requested[i]!;
      while ((taken.get(expected) ?? 0) === perSecond) expected++;
      taken.set(expected, (taken.get(expected) ?? 0) + 1);
      assert.equal(end, expected, `round ${round}, end ${i}`);
    });
  }
});
