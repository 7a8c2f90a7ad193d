import assert from "node:assert/strict";
import { test } from "node:test";
import { ApplySlice } from "./apply-slice.ts";

/**
 * Applies entries that take 1 ms each until the 4 ms slice expires, and counts entries and clock
 * reads.
 */
function countOfTurn(entryBytes: number, isEndless = false): { applied: number; looks: number } {
  let now = 0;
  let looks = 0;
  const monotonicMs = (): number => {
    looks++;
    return now;
  };
  const slice = new ApplySlice({ monotonicMs, wallMs: () => now });
  slice.begin(isEndless ? Number.POSITIVE_INFINITY : 4);
  let applied = 0;
  for (; applied < 100 && !slice.shouldYieldBefore(entryBytes); applied++) now++;
  return { applied, looks };
}

test("small entries share one clock read", () => {
  assert.deepEqual(countOfTurn(0), { applied: 8, looks: 1 });
});

test("the clock is read after each large entry", () => {
  assert.deepEqual(countOfTurn(100_000), { applied: 4, looks: 4 });
});

test("an unbounded slice applies every entry", () => {
  assert.equal(countOfTurn(100_000, true).applied, 100);
});
