/** Limits on the work that Range, DeleteRange and Txn do without yielding. */

/**
 * Limits on the work that a request does per slice. Tests and the simulator use smaller limits, so
 * that even short requests yield.
 */
export interface ReadSizes {
  /** Keys that a request may read or delete before it first yields. */
  readonly smallKeys: number;
  /** Bytes of records that a read may copy before it first yields. */
  readonly smallBytes: number;
  /** Index entries that a request may visit before it first yields, including deleted keys. */
  readonly smallCountKeys: number;
  /** Index entries that each later slice may visit. */
  readonly sliceKeys: number;
  /** Bytes of records that each later slice may copy. A larger record gets its own slice. */
  readonly chunkBytes: number;
}

export const DEFAULT_READ_SIZES: ReadSizes = {
  // About two milliseconds of work.
  smallKeys: 1000,
  smallBytes: 512 * 1024,
  smallCountKeys: 20_000,
  // Less than a millisecond.
  sliceKeys: 1024,
  chunkBytes: 256 * 1024,
};

/** Number of comparisons in one slice of a sort. A slice takes about a millisecond. */
export const SORT_SLICE_STEPS = 20_000;

/**
 * Maximum bytes of values that are cached when sorting by value. Values that do not fit are read
 * again for each comparison.
 */
export const SORT_CACHE_BYTES = 32 * 1024 * 1024;

/**
 * The reads of one write may take this many slices, or return as many times `chunkBytes`, while the
 * write is applied. Further reads are deferred (`WriteReads`).
 */
export const WRITE_READ_SLICES = 16;
