import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { prefixOf, UsageTally } from "./tally.ts";

test("prefixOf() ignores a leading slash and never includes the last segment", () => {
  const keys = ["/a/b/c/d", "a/b/c", "/a/b", "/a", "a", "a//b"];
  assert.deepEqual(
    keys.map((key) => prefixOf(key, 2)),
    ["/a/b/", "a/b/", "/a/", "/", "", "a//"],
  );
});

test("the tally has the totals of a map of all prefixes", async () => {
  const key = fc.string({ unit: fc.constantFrom("/", ".", "a", "b"), maxLength: 6 });
  await fc.assert(
    fc.property(
      fc.uniqueArray(key, { maxLength: 60 }),
      fc.integer({ min: 1, max: 3 }),
      (keys, depth) => {
        const tally = new UsageTally({ depth, top: 5 });
        const sums = new Map<string, number>();
        for (const one of keys.sort()) {
          tally.add({ key: one, liveBytes: 1, historyBytes: 0, writes: 1 });
          sums.set(prefixOf(one, depth), (sums.get(prefixOf(one, depth)) ?? 0) + 1);
        }
        const { prefixes, prefixCount } = tally.finish();
        assert.equal(prefixCount, sums.size);
        assert.deepEqual(
          prefixes.map((one) => one.keys),
          [...sums.values()].sort((a, b) => b - a).slice(0, 5),
        );
        for (const one of prefixes) assert.equal(one.keys, sums.get(one.prefix));
      },
    ),
  );
});
