/** Revision records, and the ranges of revisions that a corrupt store lacks. */

import { bytesToLatin1 } from "@kvorum/base";
import { loadBucket, type StoreRecords } from "@kvorum/offline";
import { mvccpb } from "@kvorum/proto";
import { readUint64, TOMBSTONE_KEY_BYTES } from "@kvorum/storage";
import { FINISHED_COMPACT_REVISION, SCHEDULED_COMPACT_REVISION } from "@kvorum/store";
import { digestOf } from "./log-writes.ts";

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
  /** 0 if the gap is open, like Infinity in `before`. */
  readonly after: number;
  readonly before: number;
}

export const mainOf = ({ key }: StoredRecord): number => readUint64(key, 0);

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

/** Removes the revisions above `from` and up to `to`, which are known to be complete. */
export function withoutRevisions(
  gaps: readonly RevisionGap[],
  from: number,
  to: number,
): readonly RevisionGap[] {
  if (to <= from) return gaps;
  return gaps.flatMap(({ after, before }) => [
    ...(after <= from && from > 0 ? [{ after, before: Math.min(before, from + 1) }] : []),
    ...(before > to ? [{ after: Math.max(after, to), before }] : []),
  ]);
}
