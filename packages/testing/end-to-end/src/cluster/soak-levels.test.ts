import assert from "node:assert/strict";
import { test } from "node:test";
import { findGrowth, type Usage } from "./soak-levels.ts";

const samples = (usageAt: (i: number) => Usage): Usage[] =>
  Array.from({ length: 30 }, (_, i) => usageAt(i));

test("findGrowth() ignores warm-up and single peaks", () => {
  const usage = samples((i) => ({ diskMib: i === 27 ? 500 : 60, memoryMib: Math.min(i, 10) * 20 }));
  assert.deepEqual(findGrowth(usage), []);
});

test("findGrowth() reports steady growth of each quantity", () => {
  const usage = samples((i) => ({ diskMib: 60 + 5 * i, memoryMib: 100 + 10 * i }));
  assert.deepEqual(findGrowth(usage), [
    "diskMib grew from 135 to 185",
    "memoryMib grew from 250 to 350",
  ]);
});
