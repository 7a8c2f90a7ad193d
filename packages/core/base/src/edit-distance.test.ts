import assert from "node:assert/strict";
import { test } from "node:test";
import { isWithinEdits } from "./edit-distance.ts";

test("isWithinEdits() holds from the Levenshtein distance upward", () => {
  for (const [a, b, distance] of [
    ["data-dir", "data-dir", 0],
    ["data-dir", "datadir", 1],
    ["data-dir", "data-dri", 2],
    ["kitten", "sitting", 3],
    ["abc", "bcd", 2],
    ["", "ab", 2],
  ] as const) {
    for (let max = 0; max <= 4; max++) {
      assert.equal(isWithinEdits(a, b, max), max >= distance, `${a} ${b} ${max}`);
      assert.equal(isWithinEdits(b, a, max), max >= distance, `${b} ${a} ${max}`);
    }
  }
});
