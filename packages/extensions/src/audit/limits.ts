/** Limits of the audit log. */

/** Unwritten records. Above it, `drop` mode discards records and `strict` mode rejects requests. */
export const BUFFER_BYTES = 16 * 1024 * 1024;
/** In `strict` mode, the requests that were already admitted may fill the buffer by this factor. */
export const STRICT_BUFFER_FACTOR = 2;
/** How long a record waits to be written. A crash loses the records of this interval. */
export const FLUSH_INTERVAL_MS = 100;
/** How often the policy file is checked for changes. */
export const POLICY_POLL_MS = 1000;

/** A longer key or name is cut, and its record has `truncated: true`. */
export const MAX_KEY_BYTES = 4096;
/** A longer User-Agent is cut. */
export const MAX_AGENT_CHARS = 256;
/** Operations listed for one transaction. The default `--max-txn-ops` admits fewer, even if nested. */
export const MAX_OPERATIONS = 16_384;
/** A shorter HMAC key prevents startup. */
export const MIN_HMAC_KEY_BYTES = 16;

/** How much of the log one search request reads before it returns a cursor. */
export const SEARCH_BYTES = 16 * 1024 * 1024;
