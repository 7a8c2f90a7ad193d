import assert from "node:assert/strict";
import { test } from "node:test";
import { ApplySlice } from "./apply-slice.ts";

/** Applies entries that take a millisecond each, until the slice of 4 ms is over. */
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
  for (; applied < 100 && !slice.isOverBefore(entryBytes); applied++) now++;
  return { applied, looks };
}

test("small entries share a look at the clock", () => {
  assert.deepEqual(countOfTurn(0), { applied: 8, looks: 1 });
});

test("each large entry is followed by a look", () => {
  assert.deepEqual(countOfTurn(100_000), { applied: 4, looks: 4 });
});

test("a turn without end applies all", () => {
  assert.equal(countOfTurn(100_000, true).applied, 100);
});
