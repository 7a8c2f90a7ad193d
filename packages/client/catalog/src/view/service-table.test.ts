import assert from "node:assert/strict";
import { test } from "node:test";
import type { Instance } from "./instance.ts";
import { ServiceTable } from "./service-table.ts";

test("the revision of all spellings follows each spelling, and survives evicted deletions", () => {
  const table = new ServiceTable(0);
  const instance = { id: "1" } as Instance;
  for (const [name, value, revision, count] of [
    ["Web", instance, 4, 1],
    ["WEB", instance, 5, 2],
    ["Web", null, 6, 1],
    ["WEB", null, 7, 0],
  ] as const) {
    table.set(name, "1", value);
    table.touch([name], revision);
    assert.equal(table.revisionInAnyCase("wEb"), revision);
    assert.equal(table.instancesInAnyCase("wEb").length, count);
  }
});
