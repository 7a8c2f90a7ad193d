/**
 * The backend interface. It structurally satisfies the `Backend` that the store declares, and adds
 * what the member needs: commit durability, notification of LMDB failures, and stable views for
 * snapshots.
 */

import type { StorageError } from "../errors.ts";
import type { BucketName } from "./buckets.ts";

export interface ScanRange {
  /** Inclusive; empty for the first key. */
  readonly start: Uint8Array;
  /** Exclusive; null for the end of the bucket. */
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
  /** Present if bulk copying is faster than calling `getRevision` for each record. */
  readonly copies?: RecordCopies;
  close(): void;
}

/** Copies records consecutively and verifies their checksums in bulk. */
export interface RecordCopies {
  /** Looks up a record for `copyFound`. Returns its length, or -1 if it does not exist. */
  find(main: number, sub: number): number;
  /**
   * Copies the record just found to `target[at...]`. The bytes before `at` must not change
   * afterwards.
   */
  copyFound(target: Uint8Array, at: number): void;
  /** Whether all copies since the last call match their checksums. */
  areRight(): boolean;
}

/**
 * The store's file, for use by other threads of this process. Its path stays valid until `release`.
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
  /** Adds a put to the open batch, which retains both arrays. */
  put(bucket: BucketName, key: Uint8Array, value: Uint8Array): void;
  delete(bucket: BucketName, key: Uint8Array): void;
  /** Scans in ascending byte order, including the open batch. `visit` must not call the backend. */
  scan(bucket: BucketName, range: ScanRange, visit: Visit): void;
  /** The put or tombstone record of bucket `key` at the revision. */
  getRevision(main: number, sub: number): Uint8Array | undefined;
  /**
   * Calls `read` with bulk access to the committed put records; those of the open batch are not found.
   * `read` must not write or keep `copies`. Present if this is faster than `getRevision` for many records.
   */
  copyCommitted?<Result>(read: (copies: RecordCopies) => Result): Result;
  /** Puts a record into the `key` bucket. Retains `value`. */
  putRevision(main: number, sub: number, tombstone: boolean, value: Uint8Array): void;
  /** Written into the same transaction as everything put so far. */
  setApplied(marker: AppliedMarker): void;
  /** Closes the open batch and commits it as one transaction. */
  commit(): void;
  /**
   * Defers commits until `releaseCommits`, so that an entry is not split across batches. If the
   * backend is closed in the meantime, it discards the open batch.
   */
  holdCommits(): void;
  releaseCommits(): void;
  /**
   * Abandons the open batch after a fatal error, which may have interrupted an entry. The batch is
   * never committed, even by `close`, and callers waiting for it receive an error. Never throws.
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
  /** Commits what is pending and closes; resolves when that is done. */
  close(): Promise<void>;

  /** Bytes of the keys and values in batches that are not durable yet. */
  readonly pendingBytes: number;
  /**
   * The applied index of the last durable commit, initially 0. Log entries above it must be kept.
   */
  readonly durableAppliedIndex: number;
  /**
   * Commits, then calls back once all earlier writes are durable, or with the backend's fatal
   * error. Never calls back synchronously.
   */
  flush(callback: (error: StorageError | null) => void): void;
  /**
   * Durably replaces the backend's contents and open batch with a store built from the leader's
   * snapshot. `done` is called as soon as reads see the new contents, before any other code runs,
   * but never synchronously. Existing views of the old contents stay readable. An error is fatal to
   * the backend.
   */
  replace(built: BuiltStore, done: (error: StorageError | null) => void): void;
  /** A view of what the last flush made durable. */
  openView(): BackendView;

  /**
   * The lowest revision whose record is uncommitted, or Infinity if there is none. Readers that use
   * `openRevisions` or the lent file may not see that record.
   */
  readonly firstPendingRevision: number;
  openRevisions(): RevisionsView;
  /** Null if there is no file for `LmdbRevisions`, or if another file is waiting to replace it. */
  lendFile(): LentFile | null;
}

export interface ImportResult {
  readonly pairsCount: number;
  /** Buckets that are not in etcd's schema. They are skipped. */
  readonly unknownBuckets: readonly string[];
  readonly appliedIndex: number;
  /** CRC-32C over the keys and values of each bucket, as they were read. */
  readonly checksums: ReadonlyMap<BucketName, number>;
}

/**
 * A hook that inspects and may modify a newly built store before it is installed. If it throws, the
 * build is aborted and cleaned up. Its writes become durable with the rest of the store.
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

/** The store at one commit, readable as a file while writes to the store continue. */
export interface StoreCopy {
  readonly sizeBytes: number;
  /** A view of the same contents. The caller must close it before closing the copy. */
  readonly view: BackendView;
  /**
   * Returns fewer than `length` bytes only at the end of the file.
   * @throws StorageError
   */
  read(offset: number, length: number): Uint8Array;
  /**
   * Releases the copy. While it is open the store's file may grow, and `read` fails if it grows too
   * much.
   */
  close(): void;
}
