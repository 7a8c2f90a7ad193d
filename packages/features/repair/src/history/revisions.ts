/**
 * The terms of this folder. README.md describes how they are used.
 *
 * - *Record*: one change of one key, stored under its revision. A record never changes.
 * - *Gap*: a range of revisions in which the store may lack records.
 * - *Stored entry*: an entry up to the store's applied index. The *tail* is the entries after it.
 * - *Window*: the consecutive entries that are held in memory.
 * - *Position*: an index, and the store's revision after that entry.
 * - *Reproduction*: a replay of stored entries from a position, which yields their records again.
 * - *Certain*: an entry's result does not depend on anything that may be lost.
 * - *Guess*: the result of an entry that is not certain. Guesses never shrink a gap, or count as proof.
 */

import { assert, bytesToLatin1 } from "@kvorum/base";
import { digestOf, loadBucket, type StoreRecords } from "@kvorum/offline";
import { mvccpb } from "@kvorum/proto";
import { readUint64, TOMBSTONE_KEY_BYTES } from "@kvorum/storage";
import { FINISHED_COMPACT_REVISION, SCHEDULED_COMPACT_REVISION } from "@kvorum/store";

export interface StoredRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** One change of a revision. `value` is a digest, or null for a deletion. */
export interface Change {
  readonly sub: number;
  readonly key: string;
  readonly value: number | null;
}

/** The revisions between two readable records. The revisions of those two can be incomplete. */
export interface RevisionGap {
  /** 0 if no record precedes the gap. */
  readonly after: number;
  /** Infinity if no record follows it. */
  readonly before: number;
}

export const mainOf = ({ key }: Pick<StoredRecord, "key">): number => readUint64(key, 0);

export function changeOf({ key, value }: StoredRecord): Change {
  const pair = mvccpb.decodeKeyValue(value);
  return {
    sub: readUint64(key, 9),
    key: bytesToLatin1(pair.key),
    value: key.length === TOMBSTONE_KEY_BYTES ? null : digestOf(pair.value),
  };
}

/** Returns 0 if the store records no compaction. */
export function compactedRevision(records: StoreRecords): number {
  const meta = loadBucket(records, "meta");
  const values = [SCHEDULED_COMPACT_REVISION, FINISHED_COMPACT_REVISION].map(meta.get);
  return Math.max(...values.map((value) => (value === undefined ? 0 : readUint64(value, 0))));
}

/** Removes the revisions above `from` and up to `to` from the gaps, because they are complete. */
export function withoutRevisions(
  gaps: readonly RevisionGap[],
  from: number,
  to: number,
): readonly RevisionGap[] {
  assert(
    gaps.every(({ after, before }, i) => after <= before && after >= (gaps[i - 1]?.after ?? 0)),
    "the gaps are out of order",
  );
  if (to <= from) return gaps;
  return gaps
    .flatMap(({ after, before }) => [
      ...(after <= from && from > 0 ? [{ after, before: Math.min(before, from + 1) }] : []),
      ...(before > to ? [{ after: Math.max(after, to), before }] : []),
    ])
    .sort((a, b) => a.after - b.after);
}
