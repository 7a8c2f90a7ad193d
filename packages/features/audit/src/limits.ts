/** Limits of the audit log. */

/**
 * The limit on the size of unwritten records. Above this limit, `drop` mode discards records and
 * `strict` mode rejects requests.
 */
export const BUFFER_BYTES = 16 * 1024 * 1024;
/**
 * In `strict` mode, records of requests that were already admitted may grow the buffer to this
 * multiple of BUFFER_BYTES.
 */
export const STRICT_BUFFER_FACTOR = 2;
/** How long records are buffered if no response waits for them. */
export const FLUSH_INTERVAL_MS = 100;
/** How long a response waits for its record. After that, none waits until the destination has recovered. */
export const MAX_RESPONSE_HOLD_MS = 1000;
/** How often the policy file is checked for changes. */
export const POLICY_POLL_MS = 1000;

/** A key or name that is longer than this is truncated, and its record has `truncated: true`. */
export const MAX_KEY_BYTES = 4096;
/** A User-Agent that is longer than this is truncated. */
export const MAX_AGENT_CHARS = 256;
/**
 * The maximum number of operations listed for one transaction. With the default `--max-txn-ops`,
 * even a nested transaction stays below this limit.
 */
export const MAX_OPERATIONS = 16_384;
/**
 * The number of connections whose encoded caller and method are cached, and the size of each entry.
 * The size is below MAX_KEY_BYTES, so a truncated name is never cached.
 */
export const MAX_CACHED_HEADS = 4096;
export const MAX_CACHED_HEAD_BYTES = 512;
/** The member fails to start if the HMAC key is shorter than this. */
export const MIN_HMAC_KEY_BYTES = 16;

/** How much of the log one search request reads before it returns a cursor. */
export const SEARCH_BYTES = 16 * 1024 * 1024;
/** Maximum number of concurrent searches. Further searches wait, which bounds memory and disk reads. */
export const MAX_CONCURRENT_SEARCHES = 2;
