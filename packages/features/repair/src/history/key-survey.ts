/** Finds the revisions that a corrupt store lacks. */

import { bytesToLatin1 } from "@kvorum/base";
import type { StoreRecords } from "@kvorum/offline";
import { type BucketLoss, readUint64, TOMBSTONE_KEY_BYTES } from "@kvorum/storage";
import { mainOf, type RevisionGap, type StoredRecord } from "./revisions.ts";

export interface KeySurvey {
  readonly loss: BucketLoss;
  readonly gaps: readonly RevisionGap[];
  /** The highest readable revision. */
  readonly lastRevision: number;
}

const YIELD_RECORDS = 1000;

export function* surveyKeys(
  records: StoreRecords,
  compacted: number,
  sizeBytes: number,
): Generator<number, KeySurvey> {
  // A stale page can lack records without a trace in the tree, but revisions are consecutive.
  const runs: { first: number; last: number }[] = [];
  let [count, bytes] = [0, 0];
  const reader = records.read("key");
  let step = reader.next();
  for (; step.done !== true; step = reader.next()) {
    const main = mainOf(step.value);
    const run = runs.at(-1);
    if (run !== undefined && main >= run.first && main <= run.last + 1)
      run.last = Math.max(run.last, main);
    else if (main > compacted) runs.push({ first: main, last: main });
    bytes += step.value.value.length;
    if (++count % YIELD_RECORDS === 0) yield bytes / sizeBytes;
  }
  const loss = step.value;
  const gaps = loss.gaps.map(({ after, before }) => ({
    after: after === null ? 0 : readUint64(after, 0),
    before: before === null ? Infinity : readUint64(before, 0),
  }));
  let lastRevision = Math.max(1, compacted);
  for (const { first, last } of runs.sort((a, b) => a.first - b.first)) {
    const gap = { after: lastRevision, before: first };
    const isListed = gaps.some(({ after, before }) => after <= gap.after && before >= first);
    if (first > lastRevision + 1 && !isListed) gaps.push(gap);
    lastRevision = Math.max(lastRevision, last);
  }
  return { loss, gaps: gaps.sort((a, b) => a.after - b.after), lastRevision };
}

/** Identifies a record by its revision, whether or not it is a tombstone. */
export const revisionName = ({ key }: StoredRecord): string =>
  bytesToLatin1(key, 0, TOMBSTONE_KEY_BYTES - 1);

/** Adds revision records that the store lacks. */
export function withRevisions(records: StoreRecords, added: readonly StoredRecord[]): StoreRecords {
  return {
    *read(bucket) {
      const loss = yield* records.read(bucket);
      if (bucket === "key") yield* added;
      return loss;
    },
  };
}

/** Omits the revision records with these names. */
export function withoutRecords(records: StoreRecords, names: ReadonlySet<string>): StoreRecords {
  return {
    *read(bucket) {
      const reader = records.read(bucket);
      let step = reader.next();
      for (; step.done !== true; step = reader.next())
        if (bucket !== "key" || !names.has(revisionName(step.value))) yield step.value;
      return step.value;
    },
  };
}
