import assert from "node:assert/strict";
import { test } from "node:test";
import { flowLimits } from "./limits.ts";

test("a heap below 1 GiB lowers the limits on unsynced entries in proportion", () => {
  const limits = [256, 4096].map((heapMib) => {
    const { earlyEntries, earlyBytes } = flowLimits({}, heapMib * 2 ** 20);
    return [earlyEntries, earlyBytes >> 20];
  });
  assert.deepEqual(limits, [
    [32_768, 16],
    [131_072, 64],
  ]);
});
