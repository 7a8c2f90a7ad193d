import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskLag } from "./disk-lag.ts";

test("DiskLag reports excessive lag only while committed entries are not being persisted", () => {
  const lag = new DiskLag(3);
  const check = (stored: number, committed: number): boolean =>
    lag.isTooLong({ stored, committed });
  assert.deepEqual(
    [check(5, 5), check(5, 5), check(5, 5), check(5, 5)],
    [false, false, false, false],
  );
  // The disk is always behind, but makes progress.
  for (let index = 5; index < 20; index++) assert.equal(check(index, index + 2), false);
  assert.equal(check(30, 30), false);
  assert.deepEqual([check(30, 40), check(31, 50), check(31, 60)], [false, false, true]);
  assert.deepEqual(
    [check(31, 60), check(31, 60), check(31, 60)],
    [false, false, true],
    "again later",
  );
  assert.equal(check(60, 60), false);
  assert.deepEqual([check(60, 61), check(60, 61)], [false, false]);
  lag.forget();
  assert.deepEqual([check(60, 61), check(60, 61), check(60, 61)], [false, false, true]);
});
