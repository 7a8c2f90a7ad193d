/** The number of past events that a watcher can request, as in etcd. */
export const HISTORY_EVENTS = 1000;
/**
 * Maximum total size of the paths and values in the event history. If it is exceeded, fewer than
 * HISTORY_EVENTS events are kept.
 */
export const HISTORY_BYTES = 16 << 20;
/** Approximate heap bytes of a key and of a directory, excluding the path and the value. */
export const KEY_OVERHEAD_BYTES = 190;
export const DIRECTORY_OVERHEAD_BYTES = 400;
/**
 * A listing is rendered in chunks if it has more than SHORT_LISTING_NODES nodes, or if its values
 * have more than SHORT_LISTING_CHARS characters.
 */
export const SHORT_LISTING_NODES = 200;
export const SHORT_LISTING_CHARS = 256 * 1024;
/** Nodes rendered per step of a long listing. A step takes well under a millisecond. */
export const LISTING_STEP_NODES = 50;
/** Path comparisons per step of a sorted listing. */
export const LISTING_STEP_COMPARISONS = 1000;
/** Number of buffered JSON characters at which a chunk is written. */
export const LISTING_CHUNK_CHARS = 32 * 1024;
/**
 * If a removed tree has at most this many nodes, its records are deleted while the log entry that
 * removes the tree is applied. The records of larger trees are deleted later.
 */
export const REMOVED_AT_ONCE = 200;
/**
 * Target number of nodes that one log entry expires. The leader cannot always keep to this number.
 * Expiring this many nodes takes well under a millisecond.
 */
export const EXPIRIES_PER_ENTRY = 25;
/**
 * Maximum total number of nodes expired by the log entries of one disk write. The limit exists
 * because later proposals must wait for those entries.
 */
export const EXPIRIES_AT_ONCE = 1000;
