/** Limits of the plain API. docs/develop/plain-api.md lists the limits that users may run into. */

/** Items in a page of a range or a history. */
export const DEFAULT_PAGE_ITEMS = 100;
export const MAX_PAGE_ITEMS = 10_000;
/** Items in a page of a timeline or of deletions, which are sorted in memory. */
export const MAX_SORTED_PAGE_ITEMS = 1000;
/** A page is cut off only after it reaches this size, so it always has at least one item. */
export const MAX_PAGE_BYTES = 4 << 20;
/** A page of keys below this size does not wait for memory. */
export const SMALL_PAGE_BYTES = 64 << 10;

/**
 * The size factor allowed for JSON bodies, because escapes and base64 make a body larger than the
 * request that it encodes.
 */
export const JSON_BODY_FACTOR = 2;
/** Maximum nesting depth of transactions in a request. */
export const MAX_TRANSACTION_DEPTH = 16;
/** Maximum number of entity tags in a conditional header. */
export const MAX_ENTITY_TAGS = 16;

/**
 * Limit on unsent response bytes across all clients. If it is exceeded, the client with the most
 * unsent bytes is disconnected.
 */
export const MAX_UNSENT_BYTES = 256 << 20;

/**
 * The number of copies of a watch message held in memory until it is sent: protobuf, JSON and the
 * joined events.
 */
export const FEED_COPIES = 3;
/** A watch message of this size is freed as soon as it has been sent. */
export const FREED_MESSAGE_BYTES = 64 << 10;
/** Prefixes in one watch. */
export const MAX_WATCH_PREFIXES = 16;
/** A revision that is larger than this is sent as several events. */
export const MAX_EVENT_BYTES = 1 << 20;
/** An idle stream sends a progress event this often, so that proxies keep it open. */
export const PROGRESS_INTERVAL_MS = 15_000;
/**
 * After a long poll times out, its progress request is retried at this interval until the watcher
 * has caught up.
 */
export const PROGRESS_RETRY_MS = 50;
/** The reconnection delay that a stream suggests to its client. */
export const RECONNECT_DELAY_MS = 1000;
/** How often an idle watch checks whether its permission has been revoked. */
export const PERMISSION_CHECK_INTERVAL_MS = 1000;
/** The longest `wait` of a long poll or a lock. */
export const MAX_WAIT_MS = 10 * 60_000;
/** The maximum size of one revision's changes in a long poll. A stream has no such limit. */
export const MAX_POLLED_REVISION_BYTES = 64 << 20;

/** The lease TTL of a lock without `ttl` or `lease`. */
export const DEFAULT_LOCK_TTL_MS = 30_000;
/** Delay before a waiting lock request retries a read that failed during an election. */
export const LOCK_RETRY_DELAY_MS = 100;

/** The timeout of a forwarded call. It must allow for the defragmentation of a large store. */
export const FORWARDED_CALL_TIMEOUT_MS = 30 * 60_000;
/**
 * The timeout for connecting to another member's client URL, and for requesting that member's
 * status.
 */
export const REMOTE_STATUS_TIMEOUT_MS = 2000;
/** Items in a page of lease details or lock queues. */
export const MAX_LEASE_PAGE_ITEMS = 100;
/** The largest `offset` of such a page. A scan keeps and sorts the items before the page. */
export const MAX_LEASE_OFFSET = 50_000;
/**
 * In a page of lease details, deletions or lock queues, the maximum number of keys or waiters per
 * item.
 */
export const MAX_SAMPLE_ITEMS = 20;
/** Waiter values longer than this are omitted from a page of lock queues. */
export const MAX_SAMPLE_VALUE_BYTES = 1024;

/** The history of statistics: one hour. It must fit the 8 KiB of a status section. */
export const HISTORY_INTERVAL_MS = 30_000;
export const HISTORY_SAMPLES = 120;
