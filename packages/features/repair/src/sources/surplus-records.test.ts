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

const GAPS = [{ after: 7, before: 9 }];

function surplusOf(own: number[], source: number[], gaps = GAPS, sourceCompacted = 10) {
  const surplus = new SurplusRecords(own.map(recordOf).values(), 10);
  for (const main of source) surplus.compare(recordOf(main));
  return surplus.droppable(gaps, sourceCompacted).map((key) => mainOf({ key }));
}

test("a record is surplus if the source has a later one, but not that one", () => {
  assert.deepEqual(surplusOf([1, 2, 4, 5, 9], [2, 3, 5, 6]), [1, 4]);
  assert.deepEqual(surplusOf([10, 11], [12]), [10]);
});

test("a record that is out of order is not taken for surplus", () => {
  assert.deepEqual(surplusOf([1, 5, 3, 6], [1, 3, 5, 6, 7]), []);
});

test("nothing is dropped from a store without a gap among its compacted revisions", () => {
  assert.deepEqual(surplusOf([1, 2], [2], [{ after: 10, before: 12 }]), []);
});

test("only records that both compactions cover are dropped", () => {
  assert.deepEqual(surplusOf([1, 4], [5], GAPS, 3), [1]);
  assert.deepEqual(surplusOf([1, 4], [5], GAPS, 11), []);
});

test("a tombstone is never surplus", () => {
  const key = revisionKey({ main: 1, sub: 0, tombstone: true });
  const surplus = new SurplusRecords([{ key, value: EMPTY_BYTES }].values(), 10);
  surplus.compare(recordOf(2));
  assert.deepEqual(surplus.droppable(GAPS, 10), []);
});
