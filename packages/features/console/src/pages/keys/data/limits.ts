/** Limits of the Keys page. docs/operate/console.md lists the limits that users may run into. */

/** How often the page checks whether the store has changed. */
export const POLL_INTERVAL_MS = 3000;
/** How often other data is read if the store has not changed. A TTL or a compaction has no revision. */
export const UNCHANGED_REFRESH_MS = 15_000;
/** Items per request for one level of the tree. */
export const TREE_PAGE_ITEMS = 300;
/** Keys per request of a search, an export or a size scan. */
export const SCAN_PAGE_KEYS = 2000;

/**
 * A search pauses after it has scanned this many keys or found this many matches. The user can then
 * resume it.
 */
export const SEARCH_KEYS = 100_000;
export const SEARCH_MATCHES = 1000;
/** A search skips values that are longer than this. */
export const SEARCH_VALUE_BYTES = 64 << 10;
/**
 * The number of keys that are measured when a prefix is opened. The user must click to measure
 * more.
 */
export const USAGE_KEYS = 10_000;

/** The maximum size of one transaction. The size is halved if it exceeds the member's limits. */
export const BATCH_ITEMS = 64;
export const BATCH_BYTES = 512 << 10;
/** Changes or deleted keys per request when an operation reads the history. */
export const HISTORY_PAGE_ITEMS = 1000;
/** A preview lists this many keys of each kind. */
export const PREVIEW_ROWS = 100;
