import assert from "node:assert/strict";
import { test } from "node:test";
import { maxReplayedOperations } from "./replay-limit.ts";

test("the replay limit does not count the young generation", (t) => {
  const options = process.env["NODE_OPTIONS"] ?? "";
  t.after(() => {
    process.env["NODE_OPTIONS"] = options;
  });
  process.env["NODE_OPTIONS"] = "--max-old-space-size=64";
  assert.equal(maxReplayedOperations(), 32_768);
});
