import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { seedSetting, testSeeds } from "@kvorum/base/testing";
import { contains, intersect, partsWithin, someContains, someCovers, union } from "./ranges.ts";

for (const seed of testSeeds("1-1")) {
  test(`searches in sorted intervals agree with a scan (${seedSetting(seed)})`, () => {
    const random = new SeededRandom(seed);
    const randomInterval = () => {
      const start = random.below(30);
      const end = random.chance(1, 12) ? null : Uint8Array.of(start + 1 + random.below(5));
      return { start: Uint8Array.of(start), end };
    };
    for (let round = 0; round < 2000; round++) {
      const intervals = union(Array.from({ length: random.below(8) }, randomInterval));
      const bounds = randomInterval();
      const parts = intervals.flatMap((one) => intersect(one, bounds) ?? []);
      assert.deepEqual(partsWithin(intervals, bounds), parts);
      const isInside = intervals.some((one) => contains(one, bounds.start));
      assert.equal(someContains(intervals, bounds.start), isInside);
      assert.equal(
        someCovers(intervals, bounds),
        isInside && parts[0]!.end?.[0] === bounds.end?.[0],
      );
    }
  });
}
