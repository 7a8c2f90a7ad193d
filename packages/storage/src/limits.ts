/** The limits of the package: unit, default, reason, and what happens at each. */

/** Bytes. No segment gets more room; it is cut after the batch that fills it. etcd's figure. */
export const WAL_SEGMENT_BYTES = 64_000_000;

/**
 * Bytes of room in the segment that a start begins with. A start waits for its zeros, so there are
 * few; each segment after it is twice as large as the one before, up to WAL_SEGMENT_BYTES.
 */
export const WAL_FIRST_ROOM_BYTES = 4_000_000;

/** Bytes. One asynchronous write of zeros into the next segment: below a millisecond of disk time. */
export const WAL_FILL_SLICE_BYTES = 1 << 20;

/**
 * The next segment is zero-filled this many times faster than the present one fills up, so that
 * it is complete well before the cut without a burst of writes. At a cut before that (only when
 * the thread pool is stalled) the new segment grows by its own writes instead.
 */
export const WAL_FILL_PACE = 2;

/** Bytes of encoded records kept allocated between batches; a larger buffer is let go. */
export const WAL_RETAINED_BUFFER_BYTES = 4 << 20;

/** Bytes read from a segment at a time. A record larger than that is read whole. */
export const WAL_READ_WINDOW_BYTES = 1 << 20;

/** Bytes. A disk write may tear at multiples of this offset in the file (a sector). */
export const SECTOR_BYTES = 512;

/**
 * Milliseconds without an answer from the engine after which a commit counts as failed. Only those
 * count in which the process ran. Longer than disks stand still that come back: one that is frozen
 * for a copy, or changes its path.
 */
export const COMMIT_TIMEOUT_MS = 60_000;

/**
 * Changes of a batch that was kept open above which a thread hands them to the engine: the calling one
 * would be held for 10 ms and more. And changes that go to that thread at once.
 */
export const LARGE_COMMIT_OPERATIONS = 20_000;
export const LARGE_COMMIT_PART_OPERATIONS = 4096;
/** The same two in bytes, for long values. */
export const LARGE_COMMIT_BYTES = 32 << 20;
export const LARGE_COMMIT_PART_BYTES = 2 << 20;

/** Bytes. Longest bucket key stored as it is; a longer one is stored as a prefix and a digest. */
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
 * Bytes of a record from which on it is appended. A plain put leaves room for one record in each page,
 * which is little with shorter ones, and allocates less.
 */
export const APPENDED_FROM_BYTES = 384;

/** Read transactions at once, over all threads; the next one fails. */
export const ENGINE_READERS = 1024;

/**
 * Reading of very many records: bytes of neighbouring pages that are read at once (no page is larger),
 * how many of these blocks one reader keeps, and how many branch pages.
 */
export const PAGES_BLOCK_BYTES = 64 << 10;
export const PAGES_BLOCKS = 8;
export const PAGES_BRANCHES = 1024;

/** Bytes of one arena chunk of an open batch. A larger value gets a chunk of its own. */
export const BATCH_CHUNK_BYTES = 256 << 10;

/** Bytes. Largest snapshot file read; etcd's own writer stays below 10 MB with 1000s of members. */
export const SNAPSHOT_FILE_BYTES = 512 << 20;

/**
 * What a copy of the store leaves free on the disk: the member writes on meanwhile, and ends when it
 * cannot.
 */
export const SPARE_DISK_BYTES = 16 << 20;

/**
 * From this length on a removed file gives its room back in the thread pool: the system takes up to half
 * a second for each gigabyte. Only where the disk has as much free and this margin, since whoever removes
 * a file on a full disk counts on its room at once.
 */
export const FREED_ASIDE_FROM_BYTES = 8 << 20;
export const FREED_ASIDE_MARGIN_BYTES = 4 * WAL_SEGMENT_BYTES;
