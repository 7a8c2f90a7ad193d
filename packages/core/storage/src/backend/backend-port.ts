/**
 * The backend interface. It is structurally compatible with the `Backend` interface that the store
 * declares. It adds the features that the member needs: commit durability, notification of LMDB
 * failures, and stable views for snapshots.
 */

import type { StorageError } from "../errors.ts";
import type { BucketName } from "./buckets.ts";

export interface ScanRange {
  /** The inclusive start key. If empty, the scan starts at the first key. */
  readonly start: Uint8Array;
  /** The exclusive end key. If null, the scan continues to the end of the bucket. */
  readonly end: Uint8Array | null;
}

/** Scan callback; returns false to stop. `key` and `value` are valid only during the call. */
export type Visit = (key: Uint8Array, value: Uint8Array) => boolean;

export interface AppliedMarker {
  readonly index: number;
  readonly term: number;
  /** The JSON for meta/confState, or null if it is unchanged. */
  readonly confState: Uint8Array | null;
}

/** A snapshot of the last commit, unaffected by later writes. Must be closed. */
export interface BackendView {
  /** The applied index of the commit that this view shows. */
  readonly appliedIndex: number;
  get(bucket: BucketName, key: Uint8Array): Uint8Array | undefined;
  scan(bucket: BucketName, range: ScanRange, visit: Visit): void;
  /** The bucket's record count according to LMDB's statistics. */
  count(bucket: BucketName): number;
  close(): void;
}

/** A snapshot of the revision records at one commit. Must be closed. */
export interface RevisionsView {
  /**
   * Returns the put record, or undefined if there is none. The bytes are valid until the next call.
   */
  getRevision(main: number, sub: number): Uint8Array | undefined;
  /**
   * An optional bulk-copy interface. It is present only if it is faster than calling `getRevision`
   * for each record.
   */
  readonly copies?: RecordCopies;
  close(): void;
}

/** Copies records consecutively and verifies their checksums in bulk. */
export interface RecordCopies {
  /** Looks up a record for `copyFound`. Returns its length, or -1 if it does not exist. */
  find(main: number, sub: number): number;
  /**
   * Copies the record from the last `find` call to `target[at...]`. After this call, the caller
   * must not modify the bytes before `at`.
   */
  copyFound(target: Uint8Array, at: number): void;
  /**
   * Returns whether all records copied since the previous `areRight` call match their checksums.
   */
  areRight(): boolean;
}

/**
 * The store's file, for use by other threads of this process. The path stays valid until `release`
 * is called.
 */
export interface LentFile {
  readonly path: string;
  release(): void;
}

export interface Backend {
  /**
   * Reads a value, including changes in the open batch. The bytes are valid until the next backend
   * call.
   */
  get(bucket: BucketName, key: Uint8Array): Uint8Array | undefined;
  /** Adds a put to the open batch. The batch keeps references to `key` and `value`. */
  put(bucket: BucketName, key: Uint8Array, value: Uint8Array): void;
  delete(bucket: BucketName, key: Uint8Array): void;
  /**
   * Scans a range in ascending byte order. The scan includes changes in the open batch. `visit`
   * must not call the backend.
   */
  scan(bucket: BucketName, range: ScanRange, visit: Visit): void;
  /** Returns the put or tombstone record at the given revision in the `key` bucket. */
  getRevision(main: number, sub: number): Uint8Array | undefined;
  /**
   * Calls `read` with bulk access to the committed put records. Records in the open batch are not
   * visible. `read` must not write to the backend or retain `copies`. A backend provides this
   * method only if it is faster than calling `getRevision` for many records.
   */
  copyCommitted?<Result>(read: (copies: RecordCopies) => Result): Result;
  /** Puts a record into the `key` bucket. The backend keeps a reference to `value`. */
  putRevision(main: number, sub: number, tombstone: boolean, value: Uint8Array): void;
  /**
   * Sets the applied marker. It is committed in the same transaction as all earlier writes in the
   * batch.
   */
  setApplied(marker: AppliedMarker): void;
  /** Closes the open batch and commits it as one transaction. */
  commit(): void;
  /**
   * Defers commits until `releaseCommits` is called, so that an entry is not split across batches.
   * If the backend is closed while commits are deferred, the open batch is discarded.
   */
  holdCommits(): void;
  releaseCommits(): void;
  /**
   * Abandons the open batch after a fatal error, because the batch may contain a partially applied
   * entry. The batch is never committed, even by `close`. Callers that are waiting for the commit
   * receive an error. This method never throws.
   */
  giveUpBatch(): void;
  readonly pendingOperations: number;
  /** The number of durable commits, and the duration of the last one in milliseconds. */
  readonly commitsCount: number;
  readonly lastCommitMs: number;
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
  /** Reclaims unused space and resolves when done. Reads and writes continue concurrently. */
  defragment(): Promise<void>;
  /** Commits pending changes and closes the backend. Resolves when the backend is closed. */
  close(): Promise<void>;

  /** Bytes of the keys and values in batches that are not durable yet. */
  readonly pendingBytes: number;
  /**
   * The applied index of the last durable commit, initially 0. Log entries above this index must be
   * kept.
   */
  readonly durableAppliedIndex: number;
  /**
   * Commits the open batch and calls `callback` once all earlier writes are durable. If the backend
   * fails, `callback` receives the fatal error. The callback is never called synchronously.
   */
  flush(callback: (error: StorageError | null) => void): void;
  /**
   * Durably replaces the backend's contents with a store built from the leader's snapshot, and
   * discards the open batch. `done` is called as soon as reads see the new contents, before any
   * other code runs. It is never called synchronously. Existing views of the old contents stay
   * readable. An error is fatal to the backend.
   */
  replace(built: BuiltStore, done: (error: StorageError | null) => void): void;
  /** Opens a view of the data that the last flush made durable. */
  openView(): BackendView;

  /**
   * The lowest revision whose record is uncommitted, or Infinity if there is none. Readers that use
   * `openRevisions` or the lent file may not see that record.
   */
  readonly firstPendingRevision: number;
  openRevisions(): RevisionsView;
  /**
   * Lends the store's file to `LmdbRevisions` readers. Returns null if the backend has no file, or
   * if the file is about to be replaced.
   */
  lendFile(): LentFile | null;
}

export interface ImportResult {
  readonly pairsCount: number;
  /** Buckets that were skipped because they are not in etcd's schema. */
  readonly unknownBuckets: readonly string[];
  readonly appliedIndex: number;
  /** CRC-32C over the keys and values of each bucket, as they were read. */
  readonly checksums: ReadonlyMap<BucketName, number>;
}

/**
 * A hook that inspects and may modify a newly built store before the store is installed. If the
 * hook throws, the build is aborted and cleaned up. The hook's writes become durable with the rest
 * of the store.
 */
export type Amendment = (backend: Backend, imported: ImportResult) => void | Promise<void>;

/** A store built from a bbolt file but not yet installed. */
export interface BuiltStore extends ImportResult {
  /** The path of the LMDB file, or an in-memory backend. */
  readonly content: string | Backend;
  /**
   * Durably replaces the store in the directory. No backend may have that store open, because LMDB
   * tracks its locks by path.
   */
  install(): void;
  discard(): void;
}

/**
 * A copy of the store as of one commit. It can be read as a file while writes to the store
 * continue.
 */
export interface StoreCopy {
  readonly sizeBytes: number;
  /** A view of the same contents. The caller must close it before closing the copy. */
  readonly view: BackendView;
  /**
   * Reads `length` bytes at `offset`. Returns fewer bytes only at the end of the file.
   * @throws StorageError
   */
  read(offset: number, length: number): Uint8Array;
  /**
   * Releases the copy. While the copy is open, the store's file may grow, and `read` fails if the
   * file grows too much.
   */
  close(): void;
}
