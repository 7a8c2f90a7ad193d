/** Sizes that bound memory and the length of one slice of work in `reads`. */

/** What makes a read large, and in which portions it is done. Tests and the simulator choose less. */
export interface ReadSizes {
  /** A range that finds more keys than this, or more bytes of records, is a large one. */
  readonly smallKeys: number;
  readonly smallBytes: number;
  /**
   * Records that a deletion, or a transaction within another, may answer in one go: any may be as long as
   * a request.
   */
  readonly smallRecords: number;
  /** Keys that its count may look at one by one, where many changed since the revision it reads. */
  readonly smallCountKeys: number;
  /** Keys that the walk of a large range looks at between two yields. */
  readonly sliceKeys: number;
  /** Records of one list for a reader; of the first one, so that reading begins soon. */
  readonly listRecords: number;
  readonly firstListRecords: number;
  /**
   * Keys up to which a keys_only answer comes from the index, whole and at once, some 50 bytes for
   * each. Longer ones are made of the records, a piece at a time.
   */
  readonly indexAnswerKeys: number;
  /** Bytes of one piece of an answer; a larger record has a piece of its own. */
  readonly pieceBytes: number;
}

export const PIECE_BYTES = 256 * 1024;

export const DEFAULT_READ_SIZES: ReadSizes = {
  // About two milliseconds of work.
  smallKeys: 1000,
  smallBytes: 512 * 1024,
  smallRecords: 2,
  smallCountKeys: 20_000,
  // Below a millisecond.
  sliceKeys: 1024,
  listRecords: 16 * 1024,
  firstListRecords: 1024,
  indexAnswerKeys: 1_000_000,
  pieceBytes: PIECE_BYTES,
};

/**
 * The first slice of a walk has so many keys, and each next one as many more, up to `sliceKeys`: the
 * first walk of a process runs in code that is not compiled yet, ten times as slowly.
 */
export const SLICE_GROWTH_KEYS = 64;

/** Bytes that one record takes in a list, in one that is sorted, and without its value. */
export const LISTED_BYTES = 12;
export const SORTED_BYTES = 28;
export const INDEX_RECORD_BYTES = 64;

/** Comparisons of one slice of a sort: about a millisecond. */
export const SORT_SLICE_STEPS = 20_000;

/** Records whose sizes one slice adds up. */
export const MEASURE_SLICE_RECORDS = 500;

/** Bytes of values that stay in memory while records are sorted by them; others are read again. */
export const KEPT_VALUES_BYTES = 32 * 1024 * 1024;

/**
 * Ranges of one transaction that become large reads; each takes a read transaction of the backend.
 * Further ones, which only nesting or a raised --max-txn-ops allows, are read into memory.
 */
export const OUTLINE_GAPS = 128;
