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

test("what is too many for one second goes into the next ones", () => {
  assert.deepEqual(
    [...counts(spread(new Array<number>(2000).fill(60), 750))],
    [
      [60, 750],
      [61, 750],
      [62, 500],
    ],
  );
});

test("an end takes the first second from its own on that has room", () => {
  assert.deepEqual(spread([10, 10, 10, 12, 11, 10, 30, 10], 2), [10, 10, 11, 12, 11, 12, 30, 13]);
});

test("a long time to live is kept to the second, and spread as well", () => {
  const long = 9_000_000_000;
  assert.deepEqual(spread([long, 5, long, long], 1), [long, 5, long + 1, long + 2]);
  // The last place is followed by the first one.
  assert.deepEqual(spread([65_535, 65_535, 65_536], 1), [65_535, 65_536, 65_537]);
});

test(`no end comes earlier or later than it must, no second takes too many (seed ${SEED})`, () => {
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
