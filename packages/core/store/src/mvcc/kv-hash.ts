/**
 * HashKV: the checksum that members use to compare their keys (docs/spec/apply.md 6.1 and 6.2). It
 * covers the revision key and record of every revision up to a given one, in order. It excludes
 * revisions that compaction may have deleted on one member but not yet on another.
 */

import { BufferedCrc32c, type Crc32c, EMPTY_BYTES, utf8ToBytes } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import type { Backend, ChecksumSlice } from "../backend-port.ts";
import { ReadTimer } from "../read-timer.ts";
import type { KeyIndex } from "./key-index.ts";
import { HASH_SLICE_BYTES, HASH_SLICE_RECORDS } from "./limits.ts";
import type { MvccStore } from "./mvcc-store.ts";
import { RecordReader } from "./record.ts";
import {
  checkRevisionKey,
  encodeRevisionKey,
  isTombstoneKey,
  mainOf,
  subOf,
} from "./revision-key.ts";
import { scanSlice } from "./sliced-scan.ts";

export interface StoredHash {
  readonly hash: number;
  /** The compact revision at the time the hash was computed, or -1 if there was none. */
  readonly compactRevision: number;
  /** Newest revision in the hash. */
  readonly hashRevision: number;
}

const BUCKET_NAME = utf8ToBytes("key");

/** Access to the hashes that the compactor stores for past compactions. */
interface StoredHashes {
  storedHash(revision: number): StoredHash | undefined;
}

/** An incremental HashKV computation. */
export class KvHash {
  readonly #compactRevision: number;
  readonly #checksum: BufferedCrc32c;

  constructor(crc32c: Crc32c, compactRevision: number) {
    this.#compactRevision = compactRevision;
    this.#checksum = new BufferedCrc32c(crc32c);
    this.#checksum.add(BUCKET_NAME);
  }

  /** The checksum of all input so far. */
  get value(): number {
    return this.#checksum.value;
  }

  /**
   * Adds a record to the hash. Records must be in ascending order and not above the hashed
   * revision. `counts` is used only at or below the compact revision.
   */
  feed(
    key: Uint8Array,
    value: Uint8Array,
    facts: { main: number; isTombstone: boolean; counts: boolean },
  ): void {
    if (!this.#covers(facts.main, facts.isTombstone, facts.counts)) return;
    this.#checksum.add(key);
    this.#checksum.add(value);
  }

  /**
   * Adds the first slice of a range of records. Returns the start of the next slice, or null if
   * none remains. `counts` is called only for records at or below the compact revision.
   */
  feedSlice(
    backend: Backend,
    range: { readonly start: Uint8Array; readonly end: Uint8Array },
    counts: (main: number, sub: number, value: Uint8Array) => boolean,
  ): Uint8Array | null {
    const includes: ChecksumSlice["includes"] = (main, sub, isTombstone, value) =>
      main > this.#compactRevision || this.#covers(main, isTombstone, counts(main, sub, value()));
    const timer = new ReadTimer(backend);
    const committed = backend.checksumCommitted?.({
      start: range.start,
      end: range.end,
      maxRecords: HASH_SLICE_RECORDS,
      maxBytes: HASH_SLICE_BYTES,
      isLate: () => timer.count(),
      checksum: this.value,
      includes,
    });
    if (committed != null) {
      this.#checksum.value = committed.checksum;
      return committed.next;
    }
    return scanSlice(backend, "key", range, (key, value) => {
      checkRevisionKey(key);
      if (!includes(mainOf(key), subOf(key), isTombstoneKey(key), () => value)) return;
      this.#checksum.add(key);
      this.#checksum.add(value);
    });
  }

  #covers(main: number, isTombstone: boolean, counts: boolean): boolean {
    if (main > this.#compactRevision) return true;
    // Older releases delete a tombstone at the compact revision, newer ones keep it.
    return counts && !(main === this.#compactRevision && isTombstone);
  }
}

/**
 * Computes HashKV at `revision` (0 for the current one) incrementally. The store may change between
 * slices. Restarts if a compaction occurs in between.
 *
 * A record at or below the compact revision is included if it is still its key's value at
 * `revision`. If no key exists at `revision`, etcd includes all remaining records. This
 * implementation excludes those that a compaction is about to delete, so that members agree
 * regardless of their compaction progress.
 * @throws RequestError Compacted, FutureRev.
 */
export function* hashKv(
  parts: { mvcc: MvccStore; compactor: StoredHashes; crc32c: Crc32c },
  revision: number,
): Generator<void, StoredHash> {
  const { mvcc, compactor, crc32c } = parts;
  const stored = revision > 0 ? compactor.storedHash(revision) : undefined;
  if (stored !== undefined) return stored;
  const hashRevision = revision <= 0 ? mvcc.revision : revision;
  if (hashRevision > mvcc.revision) throw new RequestError("FutureRev");
  const { index } = mvcc;
  const record = new RecordReader();
  const end = encodeRevisionKey(hashRevision + 1, 0);
  for (;;) {
    const { compactRevision } = mvcc;
    if (hashRevision < compactRevision) throw new RequestError("Compacted");
    const hash = new KvHash(crc32c, compactRevision);
    // Only needed for records at or below the compact revision.
    const hasLiveKeys =
      compactRevision > 0 && (yield* hasLiveKeyAt(index, hashRevision, HASH_SLICE_RECORDS));
    const counts = (main: number, sub: number, value: Uint8Array): boolean => {
      record.read(value);
      const id = index.find(value, record.keyStart, record.keyEnd);
      if (id < 0) return false;
      return hasLiveKeys
        ? index.findAt(id, hashRevision) && index.foundMain === main && index.foundSub === sub
        : index.survives(id, main, sub, compactRevision);
    };
    let start: Uint8Array | null = encodeRevisionKey(0, 0);
    while (mvcc.compactRevision === compactRevision) {
      start = hash.feedSlice(mvcc.backend, { start, end }, counts);
      if (start === null) return { hash: hash.value, compactRevision, hashRevision };
      yield;
    }
  }
}

/**
 * Incrementally determines whether any key exists at `revision`. Changes to the store between
 * slices do not affect the result, except for a compaction.
 */
export function* hasLiveKeyAt(
  index: KeyIndex,
  revision: number,
  sliceKeys: number,
): Generator<void, boolean> {
  let start = EMPTY_BYTES;
  while (index.countSome({ start, end: null }, revision, sliceKeys) === 0) {
    if (index.countedTo === null) return false;
    start = index.countedTo;
    yield;
  }
  return true;
}
