import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES } from "@kvorum/base";
import { revisionKey } from "@kvorum/storage";
import { mainOf } from "../history/revisions.ts";
import { SurplusRecords } from "./surplus-records.ts";

const recordOf = (main: number) => ({
  key: revisionKey({ main, sub: 0, tombstone: false }),
  value: EMPTY_BYTES,
});

function surplusOf(own: number[], source: number[]) {
  const surplus = new SurplusRecords(own.map(recordOf).values(), 10);
  for (const main of source) surplus.compare(recordOf(main));
  return surplus.keys.map((key) => mainOf({ key }));
}

test("a record is surplus if the source has a later one, but not that one", () => {
  assert.deepEqual(surplusOf([1, 2, 4, 5, 9], [2, 3, 5, 6]), [1, 4]);
  assert.deepEqual(surplusOf([10, 11], [12]), [10]);
});

test("a record that is out of order is not taken for surplus", () => {
  assert.deepEqual(surplusOf([1, 5, 3, 6], [1, 3, 5, 6, 7]), []);
});
