/**
 * Sizes that bound memory and the length of one slice of work in `mvcc`.
 */

/**
 * Size of the slabs from which short-lived byte arrays are allocated. A slab must fill up before it
 * survives two minor garbage collections, or only a full collection frees it.
 */
export const SLAB_BYTES = 64 * 1024;

/**
 * Maximum keys per leaf of the ordered index. A full leaf splits. Larger leaves make inserts
 * slower.
 */
export const LEAF_KEYS = 256;

/**
 * Number of revisions that a compaction visits in one slice of its background deletion. Corresponds
 * to etcd's compaction batch limit.
 */
export const COMPACTION_SLICE_REVISIONS = 1000;

/**
 * A compaction slice stops early after this many bytes of records. With large records, such a slice
 * takes a few milliseconds.
 */
export const COMPACTION_SLICE_BYTES = 4 * 1024 * 1024;

/**
 * At or above this size in use, a store is large: a compaction does not scan its records. A scan of
 * a smaller store takes a few seconds, and yields the compaction hash.
 */
export const LARGE_STORE_BYTES = 128 * 1024 * 1024;

/** Indexing a record at startup takes about as long as reading this many more bytes of it. */
export const RECORD_COST_BYTES = 512;

/** The cost in bytes of the records that are read per step while the index is rebuilt. */
export const REBUILD_SLICE_BYTES = 4 * 1024 * 1024;

/**
 * Number of keys that a compaction checks per slice when it searches for a key that exists at the
 * compaction revision. A slice takes about a millisecond.
 */
export const LIVE_KEY_SLICE_KEYS = 4096;

/**
 * Records that a hash slice visits before yielding. Takes about a millisecond with small records.
 */
export const HASH_SLICE_RECORDS = 500;

/**
 * A hash computation yields early after it has read this many bytes of values in one slice. The
 * limit is small because every page may require a disk read.
 */
export const HASH_SLICE_BYTES = 256 * 1024;

/** Number of compaction hashes kept. The oldest is evicted first. */
export const STORED_COMPACTION_HASHES = 10;

/**
 * Number of keys in the first chunk of a streamed range. For later chunks, the number is adjusted
 * according to the encoded size.
 */
export const STREAM_FIRST_CHUNK_KEYS = 10;

/**
 * Target size of a streamed range chunk, capped at the maximum request size. A chunk is built and
 * delivered without yielding. It is cut off after the first key that makes it larger than twice the
 * target size.
 */
export const STREAM_CHUNK_BYTES = 128 * 1024;

/**
 * A response buffer above this size is handed over as is instead of being copied to an exact-size
 * array.
 */
export const RESPONSE_COPY_BYTES = 64 * 1024;
/** The largest response buffer that is kept for reuse. */
export const RECYCLED_BYTES = 512 * 1024;

/** A page of the index checkpoint is closed once it has this many bytes. */
export const CHECKPOINT_PAGE_BYTES = 64 * 1024;

/** Number of keys that a pass over the whole index prefetches from memory at a time. */
export const KEYS_AHEAD = 64;
