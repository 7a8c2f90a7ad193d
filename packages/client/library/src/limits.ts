/** The library's limits and defaults, each with its reason. */

/** The timeout of one call, including connecting. It is longer than a leader election. */
export const DEFAULT_CALL_TIMEOUT_MS = 5_000;

/** The timeout for a ping response. It matches the default call timeout. */
export const DEFAULT_KEEPALIVE_TIMEOUT_MS = 5_000;

/** The number of keys that scan() reads per request. */
export const DEFAULT_PAGE_KEYS = 500;

/** The number of concurrent requests of listLeases(). */
export const LEASE_LOOKUPS = 32;

/** The number of conflicts with other writers after which update() and atomically() fail. */
export const MAX_UPDATE_ATTEMPTS = 1_000;

/**
 * The default lease TTL of recipes. A lock, leadership or registration remains for this long after
 * its process crashes.
 */
export const DEFAULT_TTL_SECONDS = 15;

/**
 * The fraction of the TTL after which a lease is renewed. With several endpoints, this fraction
 * also sets the timeout of one renewal attempt, which leaves time to try another member.
 */
export const RENEWAL_FRACTION = 1 / 3;

/** The delay before a failed lease renewal, or a failed step of a recipe, is retried. */
export const RENEWAL_RETRY_MS = 250;

/**
 * How long a canceled wait may spend deleting its key before it rejects. The rejection is delayed
 * because the application may close the client right afterwards. If the deletion takes longer, it
 * continues in the background.
 */
export const CLEANUP_GRACE_MS = 500;

/**
 * How long a lock is held before its holder starts to watch its key, and the delay before a failed
 * watch is retried. Most locks are released sooner, and need no watch.
 */
export const HOLDER_WATCH_DELAY_MS = 500;

/** The longest delay between two attempts of a cleanup. */
export const MAX_CLEANUP_RETRY_MS = 2_000;

/**
 * How many times a key is checked after a write with an unknown outcome, which a stalled member may
 * still apply. The interval starts at RENEWAL_RETRY_MS and doubles, so the checks cover 17 minutes.
 */
export const LATE_WRITE_CHECKS = 12;

/** The timeout of one attempt to delete a waiter's key. */
export const CLEANUP_TIMEOUT_MS = 5_000;

/**
 * How long LiveMap.reaches() waits for a change before it requests a progress notification, and the
 * interval between such requests. The server ignores progress requests while the watch is catching
 * up.
 */
export const PROGRESS_INTERVAL_MS = 50;

/** The number of changes buffered for a slow reader of a LiveMap before they are merged per key. */
export const MAX_WAITING_CHANGES = 1_024;

/**
 * The number of keys in a worker's first read of a queue. The page size then doubles with each
 * read, up to `MAX_QUEUE_PAGE_ITEMS`.
 */
export const QUEUE_PAGE_ITEMS = 32;
export const MAX_QUEUE_PAGE_ITEMS = 1_024;

/**
 * The delay before the first retry of a queue item. It equals the minimum lease TTL of a server
 * with default settings.
 */
export const DEFAULT_RETRY_DELAY_SECONDS = 2;

/** The longest delay between two attempts of a queue item. */
export const DEFAULT_MAX_RETRY_DELAY_SECONDS = 300;

/**
 * How many times a queue item is delivered without a delay if its workers stop without calling
 * nack(). A restart or failover should not delay an item, but an item that keeps crashing its
 * workers must not block the queue.
 */
export const IMMEDIATE_ATTEMPTS = 3;

/**
 * The number of a worker's most recently settled items whose `signal` is still aborted when the
 * worker stops. Each signal takes about 1 kB.
 */
export const MAX_SETTLED_SIGNALS = 1_000;

/** The number of characters of an error message that are stored with a queue item. */
export const MAX_STORED_ERROR_LENGTH = 1_000;

/** The maximum number of attempts to request a snapshot. Each retry uses a new auth token. */
export const MAX_SNAPSHOT_ATTEMPTS = 3;
