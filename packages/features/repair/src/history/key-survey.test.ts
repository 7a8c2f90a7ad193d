import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES, finishSteps } from "@kvorum/base";
import type { StoreRecords } from "@kvorum/offline";
import { revisionKey } from "@kvorum/storage";
import { fillableGaps, surveyKeys } from "./key-survey.ts";

const COMPACTED = 10;
const keyOf = (main: number) => revisionKey({ main, sub: 0, tombstone: false });

/** @param located - the gaps that the store's tree reveals. */
function keysOf(revisions: number[], located: [number, number][]) {
  const records: StoreRecords = {
    *read() {
      for (const main of revisions) yield { key: keyOf(main), value: EMPTY_BYTES };
      const gaps = located.map(([from, to]) => ({ after: keyOf(from), before: keyOf(to) }));
      return { gaps, lostCount: gaps.length, foundCount: 0 };
    },
  };
  return finishSteps(surveyKeys(records, COMPACTED, 1));
}

function survey(revisions: number[], located: [number, number][] = []) {
  const { gaps, lastRevision } = keysOf(revisions, located);
  return [gaps.map(({ after, before }) => `${after}-${before}`).join(), lastRevision];
}

test("a gap across the compacted revision starts at the last readable record", () => {
  assert.deepEqual(survey([7, 3, 12, 14]), ["7-12,12-14", 14]);
  assert.deepEqual(survey([12]), ["1-12", 12]);
  assert.deepEqual(survey([7, 12], [[7, 12]]), ["7-12", 12]);
});

test("a corrupt store that ends before its compacted revision may have lost its end", () => {
  assert.deepEqual(survey([2, 5, 9], [[2, 5]]), ["2-5,9-Infinity", 10]);
  assert.deepEqual(survey([2, 5, 10], [[2, 5]]), ["2-5", 10]);
});

test("another source fills compacted revisions only in the gaps of the tree", () => {
  assert.deepEqual(fillableGaps(keysOf([2, 5, 7], [[2, 5]]), COMPACTED), [
    { after: 2, before: 5 },
    { after: 10, before: Infinity },
  ]);
});

test("the number of lost records is unknown if revisions are missing outside the tree's gaps", () => {
  assert.equal(keysOf([7, 14, 16], [[14, 16]]).loss.lostCount, null);
  assert.equal(keysOf([7, 11, 13], [[11, 13]]).loss.lostCount, 1);
});

test("compacted revisions alone are not a gap", () => {
  assert.deepEqual(survey([3, 7, 11]), ["", 11]);
  assert.deepEqual(survey([3, 7]), ["", 10]);
});
