import assert from "node:assert/strict";
import { test } from "node:test";
import { parsePastTime } from "./parse-time.ts";

test("an age may start with a number of days", () => {
  const hours = (text: string) =>
    parsePastTime(text, 0, (reason) => new Error(reason)) / -3_600_000;
  assert.deepEqual(["1d", "7d ago", "2d12h", "36h"].map(hours), [24, 168, 60, 36]);
  for (const text of ["d", "1dd", "99999999999d"]) assert.throws(() => hours(text), /is neither/);
});
