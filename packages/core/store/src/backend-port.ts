/**
 * Interface to the ordered, transactional storage beneath the store. `storage` implements it on
 * LMDB and in memory; this package's tests use a minimal implementation.
 *
 * Exactly one batch is open at a time. Puts, deletes and markers go into it, are immediately
 * visible to reads, and become one transaction on `commit`. Durability comes from the write-ahead
 * log, not the backend: after a crash, the entries after the stored marker are reapplied. An
 * entry's changes and its marker must therefore be in the same batch.
 *
 * docs/spec/disk-format.md 6. Revision records have two dedicated methods, which avoid building the
 * 17-byte key on the hot path.
 */

/** In byte order of their names, which is the order in which they are hashed. */
export const ETCD_BUCKETS = [
  "alarm",
  "auth",
  "authRoles",
  "authUsers",
  "cluster",
  "key",
  "lease",
  "members",
  "members_removed",
  "meta",
] as const;

/**
 * The buckets of etcd's schema, plus `kvorum` for Kvorum-only data (excluded from Hash and
 * exports).
 */
export type BucketName = (typeof ETCD_BUCKETS)[number] | "kvorum";

/** Identifies the last log entry whose changes are included in the batch. */
export interface AppliedMarker {
  readonly index: number;
  readonly term: number;
  /** The JSON of meta/confState, or null if it is unchanged. */
  readonly confState: Uint8Array | null;
}

export interface Backend {
  /**
   * Reads a key, including changes in the open batch. The view is valid until the next backend
   * call.
   */
  get(bucket: BucketName, key: Uint8Array): Uint8Array | undefined;
  /**
   * Writes to the open batch. The backend may retain both arrays, so they must not be modified
   * afterwards.
   */
  put(bucket: BucketName, key: Uint8Array, value: Uint8Array): void;
  delete(bucket: BucketName, key: Uint8Array): void;
  /**
   * Visits `start <= key < end` in ascending byte order until `visit` returns false. A null `end`
   * means the end of the bucket. Views are valid only during `visit`, which must not call the
   * backend. A scan may flush the open batch first, so do not scan while an entry is being applied.
   */
  scan(
    bucket: BucketName,
    range: { readonly start: Uint8Array; readonly end: Uint8Array | null },
    visit: (key: Uint8Array, value: Uint8Array) => boolean,
  ): void;

  /**
   * Returns the put or tombstone record at revision (main, sub) in bucket `key`, or undefined.
   * Equivalent to `get` with the 17- or 18-byte key. The returned view is valid until the next
   * backend call.
   */
  getRevision(main: number, sub: number): Uint8Array | undefined;
  /**
   * Calls `read` with bulk access to the committed put records. Records in the open batch are not
   * visible. `read` must not write to the backend or retain `copies`. A backend provides this
   * method only if it is faster than calling `getRevision` for many records.
   */
  copyCommitted?<Result>(read: (copies: RecordCopies) => Result): Result;
  /**
   * Extends a CRC-32C with the keys and values of one slice of bucket `key`. The slice stops before
   * the first key that has an uncommitted change. Returns null if that key is `slice.start`, or if
   * a record is corrupt. The caller must then use `scan` for this slice. A backend provides this
   * method only if it is faster than `scan`.
   */
  checksumCommitted?(slice: ChecksumSlice): SliceChecksum | null;
  /** Equivalent to `put` into bucket `key`. A tombstone's key ends in `t`. May retain `value`. */
  putRevision(main: number, sub: number, tombstone: boolean, value: Uint8Array): void;

  /**
   * Writes consistent_index and term to bucket `meta`, in the same transaction as all earlier puts.
   */
  setApplied(marker: AppliedMarker): void;
  /** Commits the open batch. */
  commit(): void;
  /**
   * Blocks commits until `releaseCommits` is called. Used while an entry is applied incrementally.
   * If the backend is closed while commits are blocked, the open batch is discarded.
   */
  holdCommits(): void;
  releaseCommits(): void;
  /** Number of changes in the open batch. */
  readonly pendingOperations: number;
  /** Bytes allocated as of the last commit. Must be cheap: the quota reads it for every write. */
  readonly sizeBytes: number;
  /** Bytes allocated and in use. */
  readonly sizeInUseBytes: number;
  /** A monotonic clock in milliseconds, for `ReadTimer`. If absent, reads are not timed. */
  readonly nowMs?: (() => number) | undefined;
}

/** The first records of `start <= key < end` in bucket `key`. */
export interface ChecksumSlice {
  readonly start: Uint8Array;
  readonly end: Uint8Array;
  /** The slice stops after this many records, or once their values have this many bytes. */
  readonly maxRecords: number;
  readonly maxBytes: number;
  /** Called once for each record. The slice stops before the record if it returns true. */
  isLate?(): boolean;
  /** The checksum of the preceding input. */
  readonly checksum: number;
  /**
   * Whether to add a record to the checksum. `value` returns a view that is valid during the call,
   * and that has not been verified yet. The call must not use the backend.
   */
  includes(main: number, sub: number, isTombstone: boolean, value: () => Uint8Array): boolean;
}

export interface SliceChecksum {
  readonly checksum: number;
  /** The start of the next slice, or null if the range has no more records. */
  readonly next: Uint8Array | null;
}

/** Copies stored records and verifies their checksums in bulk. */
export interface RecordCopies {
  /** Returns the length of the record, or a negative number if it does not exist. */
  find(main: number, sub: number): number;
  /**
   * Copies the record from the last `find` call to `target[at...]`. The bytes before `at` must not
   * change afterwards.
   */
  copyFound(target: Uint8Array, at: number): void;
  /**
   * Returns whether all records copied since the previous `areRight` call match their checksums.
   */
  areRight(): boolean;
}

/**
 * Receives records in key order. The bytes are valid only during the call. `checksum` is the CRC-32C of
 * the value as a signed integer, if it was requested with `needsChecksums`.
 */
export interface RecordSink {
  add(key: Uint8Array, value: Uint8Array, checksum?: number): void;
  /** Like `add`, for a key at `bytes[start..keyEnd]` whose value follows it up to `end`. */
  addAdjacent(
    bytes: Uint8Array,
    start: number,
    keyEnd: number,
    end: number,
    checksum?: number,
  ): void;
}

export interface RevisionSource {
  /**
   * Incrementally passes the verified records of bucket `key` to the sink, and returns their number.
   * It is faster than a scan. With `needsOnlyLengths`, the values are neither verified nor meaningful.
   * @throws CorruptionError
   */
  copyRevisions?(
    sink: RecordSink,
    range: {
      readonly start: Uint8Array;
      readonly needsOnlyLengths?: boolean;
      readonly needsChecksums?: boolean;
    },
  ): Generator<void, number>;
}
