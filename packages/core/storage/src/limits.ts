/**
 * The limits of this package. Each comment states the unit, the rationale, and what happens when
 * the limit is reached.
 */

/**
 * Maximum preallocated size of a WAL segment in bytes, as in etcd. Once a batch fills the current
 * segment, a new segment is started.
 */
export const WAL_SEGMENT_BYTES = 64_000_000;

/**
 * The number of bytes preallocated in the first segment after startup. It is small because startup
 * waits until this space is zero-filled. Each later segment is twice as large as the previous
 * segment, up to WAL_SEGMENT_BYTES.
 */
export const WAL_INITIAL_SPACE_BYTES = 4_000_000;

/**
 * The next segment is zero-filled in slices of this size, at most one in each event-loop iteration. A
 * slice takes about a millisecond.
 */
export const WAL_FILL_SLICE_BYTES = 1 << 20;
/**
 * After this many milliseconds, the rest of a slice is written with one asynchronous call. A slow or
 * busy CPU needs up to 15 ms even if no write waits for the disk.
 */
export const WAL_FILL_SLICE_MS = 25;

/**
 * The next segment is zero-filled this many times faster than the current segment is written. The
 * next segment is therefore ready well before it is needed, without a burst of writes. It can be
 * late only if the thread pool is stalled, in which case the file grows as records are written.
 */
export const WAL_FILL_PACE = 2;

/**
 * Maximum size in bytes of a record encoding buffer that is retained between batches. A larger
 * buffer is released.
 */
export const WAL_RETAINED_BUFFER_BYTES = 4 << 20;

/** The number of bytes read from a segment at a time. A larger record is still read in full. */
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
 * A batch is written by a worker thread if its commit was delayed and it has more than
 * LARGE_COMMIT_OPERATIONS changes. Such a batch would block the calling thread for 10 ms or more.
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
 * map. LMDB crashes if it runs out of address space while growing the map.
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
 * If a store is at most this many bytes, its pages are verified on every startup. The pages of a
 * larger store are verified only after a crash.
 */
export const ALWAYS_VERIFIED_BYTES = 32 << 20;
/**
 * VERIFY_READ_AHEAD_BYTES is the largest read when adjacent pages are verified.
 * VERIFY_SLICE_BYTES is the number of bytes verified between yields to the event loop.
 */
export const VERIFY_READ_AHEAD_BYTES = 256 << 10;
export const VERIFY_SLICE_BYTES = 512 << 10;

/**
 * Records of at least this many bytes are written in append mode. A plain put leaves one record's
 * worth of space unused in each page. For smaller records that waste is minor, and a plain put
 * allocates less memory.
 */
export const APPENDED_FROM_BYTES = 384;

/**
 * If an open store cannot be replaced, a replacement waits this long for the store's readers, and
 * as long again for other programs. It retries a rejected rename every SWAP_RETRY_MS.
 */
export const SWAP_WAIT_MS = 5000;
export const SWAP_RETRY_MS = 250;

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
export const BATCH_CHUNK_BYTES = 2 << 20;

/**
 * Maximum size in bytes of a snapshot file that can be read. The files that etcd writes stay below
 * 10 MB even with thousands of members.
 */
export const SNAPSHOT_FILE_BYTES = 512 << 20;

/**
 * The number of bytes that must remain free on the disk after the store is copied. The member keeps
 * writing during the copy, and stops if a write fails.
 */
export const SPARE_DISK_BYTES = 16 << 20;

/**
 * The space of a deleted file is freed on the thread pool if the file has at least
 * FREED_ASIDE_FROM_BYTES. Freeing the space takes the OS up to half a second per gigabyte.
 *
 * The thread pool is used only if the disk's free space is at least the file size plus
 * FREED_ASIDE_MARGIN_BYTES. A caller that deletes a file on a full disk needs the space
 * immediately.
 */
export const FREED_ASIDE_FROM_BYTES = 8 << 20;
export const FREED_ASIDE_MARGIN_BYTES = 4 * WAL_SEGMENT_BYTES;

/**
 * The free space that WAL segments which are kept only for a reader never use. It covers the
 * member's writes until the next purge.
 */
export const RETENTION_RESERVE_BYTES = 256 << 20;

/** The minimum distance between the WAL's seek points, and their number. They cover a full segment. */
export const WAL_SEEK_SPACING_BYTES = 64 << 10;
export const WAL_SEEK_POINTS = 1024;
