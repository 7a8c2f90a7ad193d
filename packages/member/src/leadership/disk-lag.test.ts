import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskLag } from "./disk-lag.ts";

test("DiskLag reports excessive lag only while committed entries are not being persisted", () => {
  const lag = new DiskLag(3);
  const ask = (stored: number, committed: number): boolean => lag.isTooLong({ stored, committed });
  assert.deepEqual([ask(5, 5), ask(5, 5), ask(5, 5), ask(5, 5)], [false, false, false, false]);
  // The disk is always behind, but makes progress.
  for (let index = 5; index < 20; index++) assert.equal(ask(index, index + 2), false);
  assert.equal(ask(30, 30), false);
  assert.deepEqual([ask(30, 40), ask(31, 50), ask(31, 60)], [false, false, true]);
  assert.deepEqual([ask(31, 60), ask(31, 60), ask(31, 60)], [false, false, true], "again later");
  assert.equal(ask(60, 60), false);
  assert.deepEqual([ask(60, 61), ask(60, 61)], [false, false]);
  lag.forget();
  assert.deepEqual([ask(60, 61), ask(60, 61), ask(60, 61)], [false, false, true]);
});
