/** The package's limits, each with its unit, rationale and behaviour at the limit. */

/**
 * Bytes. Maximum preallocated size of a segment, as in etcd. A segment is cut after the batch that
 * fills it.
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
 * The next segment is zero-filled this many times faster than the current one fills, so it is ready
 * well before the cut without a burst of writes. If the cut comes first, which happens only when
 * the thread pool is stalled, the new segment grows as it is written.
 */
export const WAL_FILL_PACE = 2;

/** Bytes. Largest record encoding buffer retained between batches. A larger buffer is released. */
export const WAL_RETAINED_BUFFER_BYTES = 4 << 20;

/** Bytes read from a segment at a time. A record larger than that is read whole. */
export const WAL_READ_WINDOW_BYTES = 1 << 20;

/** Bytes. Sector size: a write may be torn at file offsets that are multiples of it. */
export const SECTOR_BYTES = 512;

/**
 * Milliseconds after which a commit that LMDB has not finished fails, excluding time during which
 * the process is suspended. It is longer than recoverable disk stalls, such as a freeze for a
 * snapshot or a path failover.
 */
export const COMMIT_TIMEOUT_MS = 60_000;

/**
 * A batch that was kept open and has more changes than the first limit is written by a worker
 * thread, because it would block the calling thread for 10 ms or more. The second limit is the
 * number of changes per message to that thread.
 */
export const LARGE_COMMIT_OPERATIONS = 20_000;
export const LARGE_COMMIT_PART_OPERATIONS = 4096;
/** The same two limits in bytes, for large values. */
export const LARGE_COMMIT_BYTES = 32 << 20;
export const LARGE_COMMIT_PART_BYTES = 2 << 20;

/** Bytes. Longest bucket key stored verbatim. A longer key is stored as a prefix and a digest. */
export const ENGINE_KEY_BYTES = 1_900;

/**
 * Address space for the LMDB map: this factor times the quota or the file size, whichever is larger.
 * LMDB grows the map when a store needs more, but never unmaps the old one, and crashes if the
 * address space is exhausted then.
 */
export const ENGINE_MAP_FACTOR = 1.5;
/** Bytes. Bounds of the quota in that formula; a huge quota is a common way to say "unlimited". */
export const ENGINE_MAP_MIN_BYTES = 64 * 2 ** 20;
export const ENGINE_MAP_MAX_BYTES = 64 * 2 ** 30;

/**
 * Entries of the free list after which LMDB stops loading more in search of a run of pages, and
 * extends the file instead. Merging takes quadratic time: with LMDB's default of 50,000, every commit
 * of a large value to a fragmented store costs half a second of CPU time.
 */
export const ENGINE_FREE_PAGES_LOADED = 2000;

/** Bytes. Every startup verifies the pages of a store up to this size; larger ones after a crash. */
export const ALWAYS_VERIFIED_BYTES = 32 << 20;
/** Bytes that verification reads at a time if pages are adjacent, and checks between two yields. */
export const VERIFY_READ_AHEAD_BYTES = 64 << 10;
export const VERIFY_SLICE_BYTES = 512 << 10;

/**
 * Bytes. Records at least this large are written in append mode. A plain put leaves space for one
 * record unused in each page, which is little for smaller records, and it allocates less.
 */
export const APPENDED_FROM_BYTES = 384;

/** Maximum concurrent read transactions across all threads. Opening another fails. */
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

/** Bytes. Largest snapshot file read; etcd's own writer stays below 10 MB with 1000s of members. */
export const SNAPSHOT_FILE_BYTES = 512 << 20;

/**
 * Bytes that a copy of the store must leave free on the disk. The member keeps writing during the
 * copy and stops if a write fails.
 */
export const SPARE_DISK_BYTES = 16 << 20;

/**
 * A deleted file of at least this size is freed on the thread pool, because the OS takes up to half
 * a second per gigabyte. This applies only if the free space is at least the file size plus the
 * margin, since a caller that deletes a file on a full disk needs the space immediately.
 */
export const FREED_ASIDE_FROM_BYTES = 8 << 20;
export const FREED_ASIDE_MARGIN_BYTES = 4 * WAL_SEGMENT_BYTES;
