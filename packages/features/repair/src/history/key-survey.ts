/** Finds the revisions that a corrupt store lacks. */

import { bytesToLatin1 } from "@kvorum/base";
import type { StoreRecords } from "@kvorum/offline";
import { type BucketLoss, readUint64, TOMBSTONE_KEY_BYTES } from "@kvorum/storage";
import { mainOf, type RevisionGap, type StoredRecord } from "./revisions.ts";

export interface KeySurvey {
  readonly loss: BucketLoss;
  readonly gaps: readonly RevisionGap[];
  /** The highest readable revision, or the compacted revision if that is higher. */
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
  /** The highest readable revision at or below `compacted`. */
  let lastCompacted = 1;
  const reader = records.read("key");
  let step = reader.next();
  for (; step.done !== true; step = reader.next()) {
    const main = mainOf(step.value);
    const run = runs.at(-1);
    if (run !== undefined && main >= run.first && main <= run.last + 1)
      run.last = Math.max(run.last, main);
    else if (main > compacted) runs.push({ first: main, last: main });
    else lastCompacted = Math.max(lastCompacted, main);
    bytes += step.value.value.length;
    if (++count % YIELD_RECORDS === 0) yield bytes / sizeBytes;
  }
  const loss = step.value;
  const gaps = treeGaps(loss);
  const addGap = (after: number, before: number): void => {
    const isListed = gaps.some((gap) => gap.after <= after && gap.before >= before);
    if (!isListed) gaps.push({ after, before });
  };
  // A gap starts at a readable record, because a compaction keeps the last record of each key.
  let lastReadable = lastCompacted;
  for (const { first, last } of runs.sort((a, b) => a.first - b.first)) {
    if (first > Math.max(lastReadable, compacted) + 1) addGap(lastReadable, first);
    lastReadable = Math.max(lastReadable, last);
  }
  // The tree has counted the records of a stale page in place of the lost ones.
  const lostCount = gaps.length > loss.gaps.length ? null : loss.lostCount;
  // A complete store also ends before its compacted revision if a final tombstone was removed.
  if (lastReadable < compacted && gaps.length > 0) addGap(lastReadable, Infinity);
  const lastRevision = Math.max(lastReadable, compacted);
  gaps.sort((a, b) => a.after - b.after);
  return { loss: { ...loss, lostCount }, gaps, lastRevision };
}

/** Returns the gaps that corrupt pages have left in the store's tree. */
function treeGaps(loss: BucketLoss): RevisionGap[] {
  return loss.gaps.map(({ after, before }) => ({
    after: after === null ? 0 : readUint64(after, 0),
    before: before === null ? Infinity : readUint64(before, 0),
  }));
}

/**
 * Returns the gaps that another source may fill. Where the tree is intact, an absent record before
 * `compacted` may be that of a deleted key, which an older source would restore.
 */
export function fillableGaps({ gaps, loss }: KeySurvey, compacted: number): RevisionGap[] {
  const later = gaps.filter(({ before }) => before > compacted);
  return [
    ...treeGaps(loss),
    ...later.map(({ after, before }) => ({ after: Math.max(after, compacted), before })),
  ];
}

/** Identifies a record by its revision, whether or not it is a tombstone. */
export const revisionName = ({ key }: Pick<StoredRecord, "key">): string =>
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
