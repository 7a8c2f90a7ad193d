/** Limits of the v2 API. Sizes are in bytes and times in milliseconds. */

/** The maximum number of form parameters, including empty ones. */
export const MAX_FORM_PAIRS = 10_000;
/** Forms longer than this are parsed incrementally. */
export const SHORT_FORM_CHARS = 64 * 1024;
/** The connection is closed if the client stops reading a long listing for this amount of time. */
export const OUTPUT_STALL_MS = 60_000;
/**
 * The maximum number of events queued for a slow watcher. A watcher that reaches the limit has its
 * stream closed.
 */
export const MAX_WAITING_EVENTS = 100;
/** The maximum number of path segments. Go members cannot read snapshots with much deeper trees. */
export const MAX_KEY_PARTS = 1000;
/** The TTL of a discovery token. It is long because the members may be started manually. */
export const TOKEN_TTL_SECONDS = 7 * 24 * 3600;
/**
 * The share of the heap limit that the v2 store may use. It is small because a snapshot or a recursive
 * listing temporarily holds further copies of the data.
 */
export const V2_HEAP_SHARE = 1 / 8;
/**
 * The maximum total length of the paths of a written key's parents. Each directory stores its whole
 * path, so the memory that a key needs grows with the square of its depth.
 */
export const MAX_PARENT_PATHS_BYTES = 8 << 20;
