/** The number of past events that a watcher can request, as in etcd. */
export const HISTORY_EVENTS = 1000;
/** The total size of the paths and values in those events. Above it, fewer events are kept. */
export const HISTORY_BYTES = 16 << 20;
/** Approximate heap bytes of a key and of a directory, excluding the path and the value. */
export const KEY_OVERHEAD_BYTES = 190;
export const DIRECTORY_OVERHEAD_BYTES = 400;
/** A listing with more nodes, or more value characters, is rendered in chunks. */
export const SHORT_LISTING_NODES = 200;
export const SHORT_LISTING_CHARS = 256 * 1024;
/** Nodes rendered per step of a long listing. A step takes well under a millisecond. */
export const LISTING_STEP_NODES = 50;
/** Path comparisons per step of a sorted listing. */
export const LISTING_STEP_COMPARISONS = 1000;
/** Number of buffered JSON characters at which a chunk is written. */
export const LISTING_CHUNK_CHARS = 32 * 1024;
/**
 * Maximum size, in nodes, of a removed tree whose records are deleted by the entry itself. Larger
 * trees are deleted later.
 */
export const REMOVED_AT_ONCE = 200;
/** Nodes expired per entry, as far as the leader can control it. Takes well under a millisecond. */
export const EXPIRIES_PER_ENTRY = 25;
/** Nodes expired by the entries of one disk write. Later proposals wait for those entries. */
export const EXPIRIES_AT_ONCE = 1000;
