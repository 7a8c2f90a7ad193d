/** The interface between large reads and the threads that fetch their records. */

import type { Backend } from "@kvorum/storage";
import type { RecordBatch } from "@kvorum/store";

export interface RecordReaders {
  /** Memory budget shared by all large reads. */
  readonly budgetBytes: number;
  /**
   * Starts a fetch and calls `done` later. Returns false if no thread is available, in which case
   * the caller reads the records itself.
   */
  tryFetch(backend: Backend, request: FetchRequest, done: (result: FetchResult) => void): boolean;
  /**
   * Reports bytes that were read on the main thread. A reader thread is started once enough bytes
   * have been reported.
   */
  countLocalRead(bytes: number): void;
  /** Resolves when the backend may be closed. */
  close(): Promise<void>;
}

export interface FetchRequest {
  /** The approximate number of records in the whole range. */
  readonly rangeRecords: number;
  /** Whether the records are not in the page cache, so that even a short range needs a thread. */
  readonly isCold?: boolean;
  /**
   * The maximum number of chunks to return. If it is 0, the records are measured but not copied.
   */
  readonly maxChunks: number;
  readonly chunkBytes: number;
  makeBatch(): RecordBatch;
}

/**
 * The result for the first `rows` records of the batch. If `rows` is 0, the first record could not
 * be read.
 */
export interface FetchResult {
  readonly rows: number;
  readonly length: number;
  readonly chunks: readonly Chunk[];
  /** Set if the thread itself failed. */
  readonly error?: string;
}

/** Whole records, encoded as `kvs` elements of a RangeResponse. */
export interface Chunk {
  readonly bytes: Uint8Array;
  readonly rows: number;
  /**
   * Returns the buffer to its pool. Set only if `bytes` is in a pooled buffer of size `chunkBytes`.
   */
  readonly recycle?: () => void;
}
