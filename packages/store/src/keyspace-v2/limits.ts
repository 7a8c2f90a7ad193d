/** The number of past events that a watcher can request, as in etcd. */
export const HISTORY_EVENTS = 1000;
/** The total size of the paths and values in those events. Above it, fewer events are kept. */
export const HISTORY_BYTES = 16 << 20;
/** Approximate heap bytes of a key and of a directory, excluding the path and the value. */
export const KEY_OVERHEAD_BYTES = 190;
export const DIRECTORY_OVERHEAD_BYTES = 400;
/** A listing with more nodes, or more chars of values, is rendered in pieces. */
export const SHORT_LISTING_NODES = 200;
export const SHORT_LISTING_CHARS = 256 * 1024;
/** Nodes that one step of a long listing renders: well below a millisecond. */
export const LISTING_STEP_NODES = 50;
/** Comparisons of paths that one step of a sorted listing makes. */
export const LISTING_STEP_COMPARISONS = 1000;
/** Chars of JSON from which on they are a piece. */
export const LISTING_PIECE_CHARS = 32 * 1024;
/** Nodes of a removed tree whose records go with the entry; those of a larger one go later. */
export const REMOVED_AT_ONCE = 200;
/** Nodes that end by one entry, as far as their leader can choose: well below a millisecond. */
export const EXPIRIES_PER_ENTRY = 25;
/** Nodes that end by the entries of one write to the disk. What is proposed behind them waits. */
export const EXPIRIES_AT_ONCE = 1000;
