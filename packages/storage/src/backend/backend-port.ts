/**
 * The door that the store sees (declared there as `Backend`, met here structurally) and what the
 * member needs beside it: when a commit is durable, when the engine has failed, and a stable view
 * for snapshots.
 */

import type { StorageError } from "../errors.ts";
import type { BucketName } from "./buckets.ts";

export interface ScanRange {
  /** Inclusive; empty for the first key. */
  readonly start: Uint8Array;
  /** Exclusive; null for the end of the bucket. */
  readonly end: Uint8Array | null;
}

/** Returns false to stop. The views are valid only during the visit. */
export type Visit = (key: Uint8Array, value: Uint8Array) => boolean;

export interface AppliedMarker {
  readonly index: number;
  readonly term: number;
  /** The JSON of meta/confState, or null where it did not change. */
  readonly confState: Uint8Array | null;
}

/** A view of the last commit that stays as it is while writes go on. Must be closed. */
export interface BackendView {
  /** The applied index of the commit that is seen. */
  readonly appliedIndex: number;
  get(bucket: BucketName, key: Uint8Array): Uint8Array | undefined;
  scan(bucket: BucketName, range: ScanRange, visit: Visit): void;
  /** The number of records that the engine believes to have. */
  count(bucket: BucketName): number;
  close(): void;
}

/** The records of revisions as one commit left them. Must be closed. */
export interface RevisionsView {
  /** The record of a put; a view until the next call. Undefined where there is none. */
  getRevision(main: number, sub: number): Uint8Array | undefined;
  /** Where many records are copied faster than `getRevision` gives them one by one. */
  readonly copies?: RecordCopies;
  close(): void;
}

/** Copies records one behind the other, and checks them together. */
export interface RecordCopies {
  /** The length of the record, which the next call copies; -1: there is none. */
  find(main: number, sub: number): number;
  /** Copies what was found to `target[at...]`. What lies before it must not change any more. */
  copyFound(target: Uint8Array, at: number): void;
  /** Whether all copies since the last call match their checksums. */
  areRight(): boolean;
}

/** The store's file, for the threads of this process. It keeps its name until it is released. */
export interface LentFile {
  readonly path: string;
  release(): void;
}

export interface Backend {
  /** Sees the open batch. The view is valid until the next call on the backend. */
  get(bucket: BucketName, key: Uint8Array): Uint8Array | undefined;
  /** Into the open batch, which keeps both arrays. */
  put(bucket: BucketName, key: Uint8Array, value: Uint8Array): void;
  delete(bucket: BucketName, key: Uint8Array): void;
  /** Ascending byte order, the open batch included. The backend must not be called in a visit. */
  scan(bucket: BucketName, range: ScanRange, visit: Visit): void;
  /** The put or tombstone record of bucket `key` at the revision. */
  getRevision(main: number, sub: number): Uint8Array | undefined;
  /** Into bucket `key`; keeps `value`. */
  putRevision(main: number, sub: number, tombstone: boolean, value: Uint8Array): void;
  /** Written into the same transaction as everything put so far. */
  setApplied(marker: AppliedMarker): void;
  /** Ends the batch: it becomes one transaction. */
  commit(): void;
  /**
   * What follows is part of an entry: no batch ends before `releaseCommits`, whoever asks for it
   * then has to wait. A backend that is closed meanwhile forgets the open batch.
   */
  holdCommits(): void;
  releaseCommits(): void;
  /**
   * For the end by an error, which may have come in the middle of an entry: the open batch is never
   * committed, also not by `close`, and whoever waits for it hears an error. Never throws.
   */
  giveUpBatch(): void;
  readonly pendingOperations: number;
  /** How many commits became durable, and how long the last one took, in milliseconds. */
  readonly commitsCount: number;
  readonly lastCommitMs: number;
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
  /** Gives unused space back; resolves when done. Reads and writes go on meanwhile. */
  defragment(): Promise<void>;
  /** Commits what is pending and closes; resolves when that is done. */
  close(): Promise<void>;

  /** Bytes of the keys and values in batches that are not durable yet. */
  readonly pendingBytes: number;
  /** The applied index of the last durable commit: the log is needed above it. 0 at first. */
  readonly durableAppliedIndex: number;
  /**
   * Commits, and calls back when everything up to this call is durable, or with the error that
   * ended the backend. Never calls back before it has returned.
   */
  flush(callback: (error: StorageError | null) => void): void;
  /**
   * Takes a built store as its content, durably, in place of all that it holds and of the open
   * batch: after the leader's snapshot. `done` is called when the new content is what reads see,
   * before anything else runs; never before the call has returned. Views of the old content stay
   * readable. With an error the backend has ended.
   */
  replace(built: BuiltStore, done: (error: StorageError | null) => void): void;
  /** A view of what the last flush made durable. */
  openView(): BackendView;

  /**
   * The least revision whose record is not committed yet, Infinity where there is none: whoever
   * reads the committed ones, by `openRevisions` or from the lent file, may not see it.
   */
  readonly firstPendingRevision: number;
  openRevisions(): RevisionsView;
  /** Null if there is no file for `LmdbRevisions`, or if another file is waiting to replace it. */
  lendFile(): LentFile | null;
}

export interface ImportResult {
  readonly pairsCount: number;
  /** Buckets that etcd does not have; they are left out. */
  readonly unknownBuckets: readonly string[];
  readonly appliedIndex: number;
  /** CRC-32C over the keys and values of each bucket, as they were read. */
  readonly checksums: ReadonlyMap<BucketName, number>;
}

/**
 * Looks at a store that was built, and may change it, before it can take anybody's place. What it
 * throws ends the building without a trace; what it writes is durable with the rest.
 */
export type Amendment = (backend: Backend, imported: ImportResult) => void | Promise<void>;

/** A store made from a bbolt file, not yet in its place. */
export interface BuiltStore extends ImportResult {
  /** Path of the engine's file, or the content of a backend in memory. */
  readonly content: string | Backend;
  /**
   * Takes the place of the store in the directory, durably. No backend may be open on it: the
   * engine keeps its locks by path.
   */
  install(): void;
  discard(): void;
}

/** A store at one commit, as a file. Writes to the store go on meanwhile. */
export interface StoreCopy {
  readonly sizeBytes: number;
  /** Of the same content; its user closes it, sooner than the copy. */
  readonly view: BackendView;
  /** Fewer bytes than `length` only at the end. @throws StorageError */
  read(offset: number, length: number): Uint8Array;
  /** Until then the store's file may grow. If it grows too much, `read` fails. */
  close(): void;
}
