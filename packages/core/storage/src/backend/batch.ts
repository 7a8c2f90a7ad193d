/**
 * An open or in-flight batch of changes, readable before it is committed.
 *
 * Revision records almost always arrive in ascending order, so they are kept in a dedicated list.
 * All other changes are kept in one map per bucket. The maps are indexed by the latin1 encoding of
 * the key, and a null value means that the key is deleted. For the `key` bucket, the map takes
 * precedence over the list.
 *
 * A compaction deletes older revisions in ascending order. They are kept in a second list for as long
 * as the map of bucket `key` is empty, and are moved to the map before any other use of it.
 */

import { bytesToLatin1, compareBytes, EMPTY_BYTES, latin1ToBytes } from "@kvorum/base";
import type { AppliedMarker } from "./backend-port.ts";
import {
  type BucketName,
  bucketNames,
  isRevisionKey,
  putRevisionKey,
  REVISION_KEY_BYTES,
  readUint64,
  TOMBSTONE_KEY_BYTES,
  uint64Bytes,
} from "./buckets.ts";
import { metaKeys } from "./meta-keys.ts";
import { RevisionRecords } from "./revision-records.ts";

/** The entry at a cursor's position. */
export interface BatchCursor {
  readonly key: Uint8Array;
  /** Null if the key is deleted. */
  readonly value: Uint8Array | null;
}

type Changes = Map<string, Uint8Array | null>;

/** Estimated memory overhead per change: array slots, views and map entries. */
const OPERATION_BYTES = 64;

export class Batch {
  /** Number of puts and deletes. */
  operations = 0;
  bytes = 0;
  appliedIndex = 0;
  appliedTerm = 0;
  confState: Uint8Array | null = null;
  hasMarker = false;
  /** The lowest main revision written in this batch, or Infinity if there is none. */
  firstRevision = Number.POSITIVE_INFINITY;

  readonly revisions = new RevisionRecords();
  /** Deleted revisions, all below `firstRevision`. Their values are empty. */
  #deleted = new RevisionRecords();
  readonly #changes: { readonly [bucket in BucketName]: Changes };
  readonly #sorted: { [bucket in BucketName]?: string[] } = {};

  constructor() {
    const changes = {} as { [bucket in BucketName]: Changes };
    for (const bucket of bucketNames) changes[bucket] = new Map();
    this.#changes = changes;
  }

  get isEmpty(): boolean {
    return this.operations === 0 && !this.hasMarker;
  }

  setApplied(marker: AppliedMarker): void {
    this.hasMarker = true;
    this.appliedIndex = marker.index;
    this.appliedTerm = marker.term;
    if (marker.confState !== null) this.confState = marker.confState;
  }

  /**
   * Encodes the applied marker as key-value pairs, to be written to the `meta` bucket on commit.
   */
  markerRecords(): (readonly [Uint8Array, Uint8Array])[] {
    if (!this.hasMarker) return [];
    const records: (readonly [Uint8Array, Uint8Array])[] = [
      [metaKeys.consistentIndex, uint64Bytes(this.appliedIndex)],
      [metaKeys.term, uint64Bytes(this.appliedTerm)],
    ];
    if (this.confState !== null) records.push([metaKeys.confState, this.confState]);
    return records;
  }

  /** If this list is not empty, it holds all that `changes("key")` would return. */
  get deletedRevisions(): RevisionRecords {
    return this.#deleted;
  }

  changes(bucket: BucketName): Changes {
    if (bucket === "key") this.#moveDeletedToMap();
    return this.#changes[bucket];
  }

  putRevision(main: number, sub: number, tombstone: boolean, value: Uint8Array): void {
    this.operations++;
    this.bytes += value.length + OPERATION_BYTES;
    if (main < this.firstRevision) {
      this.firstRevision = main;
      const deleted = this.#deleted;
      if (deleted.count > 0 && main <= deleted.main(deleted.count - 1)) this.#moveDeletedToMap();
    }
    if (!this.revisions.append(main, sub, tombstone, value)) {
      const length = putRevisionKey(scratch, main, sub, tombstone);
      this.#change("key", scratch.subarray(0, length), value);
      return;
    }
    const exceptions = this.#changes.key;
    if (exceptions.size > 0) {
      const length = putRevisionKey(scratch, main, sub, tombstone);
      if (exceptions.delete(bytesToLatin1(scratch, 0, length))) delete this.#sorted.key;
    }
  }

  put(bucket: BucketName, key: Uint8Array, value: Uint8Array): void {
    this.operations++;
    this.bytes += key.length + value.length + OPERATION_BYTES;
    this.#change(bucket, key, value);
  }

  delete(bucket: BucketName, key: Uint8Array): void {
    this.operations++;
    this.bytes += key.length + OPERATION_BYTES;
    if (bucket !== "key" || !this.#listDeleted(key)) this.#change(bucket, key, null);
  }

  /** Returns undefined if the batch does not change the key, and null if it deletes the key. */
  get(bucket: BucketName, key: Uint8Array): Uint8Array | null | undefined {
    const changes = this.#changes[bucket];
    if (changes.size > 0) {
      const value = changes.get(bytesToLatin1(key));
      if (value !== undefined) return value;
    }
    if (bucket !== "key" || !isRevisionKey(key)) return undefined;
    const main = readUint64(key, 0);
    const sub = readUint64(key, 9);
    const tombstone = key.length === TOMBSTONE_KEY_BYTES;
    if (this.#deleted.find(main, sub, tombstone) !== undefined) return null;
    return this.revisions.find(main, sub, tombstone);
  }

  /** Returns the put record of the revision, or its tombstone if there is no put record. */
  getRevision(main: number, sub: number): Uint8Array | null | undefined {
    const { revisions } = this;
    const exceptions = this.#changes.key;
    if (exceptions.size > 0) {
      putRevisionKey(scratch, main, sub, true);
      const asTombstone = exceptions.get(bytesToLatin1(scratch));
      const asPut = exceptions.get(bytesToLatin1(scratch, 0, REVISION_KEY_BYTES));
      if (asPut) return asPut;
      if (asTombstone) return asTombstone;
      // A put record and a tombstone have different keys. Deleting one does not hide the other in a
      // lower layer.
      const put = asPut === null ? undefined : revisions.find(main, sub, false);
      if (put !== undefined) return put;
      const tombstone = asTombstone === null ? undefined : revisions.find(main, sub, true);
      if (tombstone !== undefined) return tombstone;
      return asPut === null || asTombstone === null ? null : undefined;
    }
    const deleted = this.#deleted;
    if (deleted.count > 0 && (deleted.find(main, sub, false) ?? deleted.find(main, sub, true)))
      return null;
    return revisions.find(main, sub, false) ?? revisions.find(main, sub, true);
  }

  /** Iterates over a bucket's changes in ascending key order, starting at `start`. */
  *cursor(bucket: BucketName, start: Uint8Array): Generator<BatchCursor, void, void> {
    const deleted = this.#deleted;
    if (bucket === "key" && deleted.count > 0) {
      if (compareBytes(start, deleted.key(deleted.count - 1)) <= 0) this.#moveDeletedToMap();
    }
    const keys = this.#sortedKeys(bucket);
    // Keys added during the iteration are not visited.
    const { length } = keys;
    const changes = this.#changes[bucket];
    let at = lowerBound(keys, bytesToLatin1(start));
    if (bucket === "key" && this.revisions.count > 0) {
      const first = bytesToLatin1(start);
      for (let i = this.#firstRevision(first); i < this.revisions.count; i++) {
        const key = this.#revisionLatin1(i);
        if (key < first) continue;
        while (at < length && keys[at]! < key) {
          yield { key: latin1ToBytes(keys[at]!), value: changes.get(keys[at]!)! };
          at++;
        }
        if (at < length && keys[at] === key) continue;
        yield { key: latin1ToBytes(key), value: this.revisions.value(i) };
      }
    }
    for (; at < length; at++) {
      yield { key: latin1ToBytes(keys[at]!), value: changes.get(keys[at]!)! };
    }
  }

  /** Returns false if the deletion does not belong in the list. */
  #listDeleted(key: Uint8Array): boolean {
    if (this.#changes.key.size > 0 || !isRevisionKey(key)) return false;
    const main = readUint64(key, 0);
    const tombstone = key.length === TOMBSTONE_KEY_BYTES;
    return (
      main < this.firstRevision &&
      this.#deleted.append(main, readUint64(key, 9), tombstone, EMPTY_BYTES)
    );
  }

  #moveDeletedToMap(): void {
    const deleted = this.#deleted;
    if (deleted.count === 0) return;
    this.#deleted = new RevisionRecords();
    for (let i = 0; i < deleted.count; i++) this.#change("key", deleted.key(i), null);
  }

  #change(bucket: BucketName, key: Uint8Array, value: Uint8Array | null): void {
    const changes = this.changes(bucket);
    const text = bytesToLatin1(key);
    const sorted = this.#sorted[bucket];
    if (sorted !== undefined && !changes.has(text)) {
      // Compaction alternates scans and deletes in ascending order, so avoid re-sorting each time.
      if (text > (sorted.at(-1) ?? "")) sorted.push(text);
      else delete this.#sorted[bucket];
    }
    changes.set(text, value);
  }

  #sortedKeys(bucket: BucketName): string[] {
    return (this.#sorted[bucket] ??= [...this.#changes[bucket].keys()].sort());
  }

  /** Returns the position of the first revision record whose key is at or after `start`. */
  #firstRevision(start: string): number {
    let low = 0;
    let high = this.revisions.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#revisionLatin1(middle) < start) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #revisionLatin1(at: number): string {
    const { revisions } = this;
    const length = putRevisionKey(
      scratch,
      revisions.main(at),
      revisions.sub(at),
      revisions.isTombstone(at),
    );
    return bytesToLatin1(scratch, 0, length);
  }
}

/** Scratch space for a revision key. It is a Buffer, because Buffers convert to strings fastest. */
const scratch: Uint8Array = Buffer.alloc(TOMBSTONE_KEY_BYTES);

function lowerBound(sorted: readonly string[], key: string): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle]! < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
