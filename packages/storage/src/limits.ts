/** The package's limits, each with its unit, rationale and behaviour at the limit. */

/**
 * Maximum preallocated size of a segment in bytes, as in etcd. A new segment is started after the
 * batch that fills the current one.
 */
export const WAL_SEGMENT_BYTES = 64_000_000;

/**
 * Bytes preallocated in the first segment after startup. It is small because startup waits for the
 * zero fill. Each later segment is twice as large as the previous one, up to WAL_SEGMENT_BYTES.
 */
export const WAL_INITIAL_SPACE_BYTES = 4_000_000;

/**
 * Bytes per asynchronous zero-fill write to the next segment. Takes under a millisecond of disk
 * time.
 */
export const WAL_FILL_SLICE_BYTES = 1 << 20;

/**
 * The next segment is zero-filled this many times faster than the current segment is written. It is
 * therefore ready well before it is needed, without a burst of writes. If it is not ready in time,
 * the new segment grows as it is written. That happens only if the thread pool is stalled.
 */
export const WAL_FILL_PACE = 2;

/**
 * Maximum size in bytes of a record encoding buffer that is retained between batches. A larger
 * buffer is released.
 */
export const WAL_RETAINED_BUFFER_BYTES = 4 << 20;

/** Bytes read from a segment at a time. A record larger than that is read whole. */
export const WAL_READ_WINDOW_BYTES = 1 << 20;

/**
 * The sector size in bytes. A write may be torn at any file offset that is a multiple of this size.
 */
export const SECTOR_BYTES = 512;

/**
 * Timeout for an LMDB commit in milliseconds, excluding time during which the process is suspended.
 * The timeout is longer than recoverable disk stalls, such as a file system freeze for a snapshot
 * or a storage path failover.
 */
export const COMMIT_TIMEOUT_MS = 60_000;

/**
 * A batch that was kept open and has more than LARGE_COMMIT_OPERATIONS changes is written by a
 * worker thread, because it would block the calling thread for 10 ms or more.
 * LARGE_COMMIT_PART_OPERATIONS is the number of changes per message to the worker.
 */
export const LARGE_COMMIT_OPERATIONS = 20_000;
export const LARGE_COMMIT_PART_OPERATIONS = 4096;
/**
 * The byte equivalents of LARGE_COMMIT_OPERATIONS and LARGE_COMMIT_PART_OPERATIONS, for batches
 * with large values.
 */
export const LARGE_COMMIT_BYTES = 32 << 20;
export const LARGE_COMMIT_PART_BYTES = 2 << 20;

/**
 * Maximum length in bytes of a bucket key that is stored verbatim. A longer key is stored as a
 * prefix and a digest.
 */
export const ENGINE_KEY_BYTES = 1_900;

/**
 * The address space reserved for the LMDB map is this factor times the quota or the file size,
 * whichever is larger. LMDB grows the map when a store needs more space, but never unmaps the old
 * map. It crashes if the address space runs out while growing.
 */
export const ENGINE_MAP_FACTOR = 1.5;
/**
 * Lower and upper bounds, in bytes, on the quota that is used to size the LMDB map. The upper bound
 * is needed because operators often set a huge quota to mean "unlimited".
 */
export const ENGINE_MAP_MIN_BYTES = 64 * 2 ** 20;
export const ENGINE_MAP_MAX_BYTES = 64 * 2 ** 30;

/**
 * Maximum number of free-list entries that LMDB loads while searching for a run of free pages. At
 * the limit, LMDB extends the file instead. Merging the entries takes quadratic time. With LMDB's
 * default of 50,000, every commit of a large value to a fragmented store costs half a second of CPU
 * time.
 */
export const ENGINE_FREE_PAGES_LOADED = 2000;

/**
 * The pages of a store up to this size in bytes are verified on every startup. Larger stores are
 * verified only after a crash.
 */
export const ALWAYS_VERIFIED_BYTES = 32 << 20;
/**
 * VERIFY_READ_AHEAD_BYTES is how much verification reads at a time if pages are adjacent.
 * VERIFY_SLICE_BYTES is how much it checks between yields.
 */
export const VERIFY_READ_AHEAD_BYTES = 64 << 10;
export const VERIFY_SLICE_BYTES = 512 << 10;

/**
 * Records of at least this many bytes are written in append mode. A plain put leaves one record's
 * worth of space unused in each page. For smaller records that waste is minor, and a plain put
 * allocates less memory.
 */
export const APPENDED_FROM_BYTES = 384;

/**
 * Maximum number of concurrent read transactions across all threads. At the limit, opening a
 * transaction fails.
 */
export const ENGINE_READERS = 1024;

/**
 * Cache sizes for bulk reads: bytes per block of adjacent pages (at least the largest page size),
 * blocks per reader, and branch pages per reader.
 */
export const PAGES_BLOCK_BYTES = 64 << 10;
export const PAGES_BLOCKS = 8;
export const PAGES_BRANCHES = 1024;

/** Bytes per arena chunk of an open batch. A larger value gets a dedicated allocation. */
export const BATCH_CHUNK_BYTES = 256 << 10;

/**
 * Maximum size in bytes of a snapshot file that can be read. The files that etcd writes stay below
 * 10 MB even with thousands of members.
 */
export const SNAPSHOT_FILE_BYTES = 512 << 20;

/**
 * Bytes that a copy of the store must leave free on the disk. The member keeps writing during the
 * copy and stops if a write fails.
 */
export const SPARE_DISK_BYTES = 16 << 20;

/**
 * A deleted file of at least FREED_ASIDE_FROM_BYTES is freed on the thread pool, because the OS
 * takes up to half a second per gigabyte. This is done only if the disk's free space is at least
 * the file size plus FREED_ASIDE_MARGIN_BYTES, because a caller that deletes a file on a full disk
 * needs the space immediately.
 */
export const FREED_ASIDE_FROM_BYTES = 8 << 20;
export const FREED_ASIDE_MARGIN_BYTES = 4 * WAL_SEGMENT_BYTES;
