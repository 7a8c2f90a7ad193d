/** Limits of the Consul API. docs/consul.md lists the limits that users may run into. */

/** The default and maximum `wait` of a blocking query. Both values match Consul's. */
export const DEFAULT_WAIT_MS = 5 * 60_000;
export const MAX_WAIT_MS = 10 * 60_000;
/**
 * Maximum jitter, as a fraction of `wait`. It spreads out the requests of clients that started at
 * the same time.
 */
export const WAIT_JITTER = 1 / 16;
/** Maximum number of concurrent blocking queries. Further queries fail with status 429. */
export const MAX_BLOCKING_QUERIES = 16_384;

/**
 * Maximum number of attempts for a registration that conflicts with concurrent changes to the same
 * instance.
 */
export const MAX_WRITE_ATTEMPTS = 16;
/** Maximum body size of an agent request. */
export const MAX_AGENT_BODY_BYTES = 512 << 10;

/**
 * Maximum total size of the keys and values in one `recurse` or `keys` response, before JSON and
 * base64 encoding.
 */
export const MAX_KV_LIST_BYTES = 16 << 20;
/** The number of bytes that is counted for each key's metadata. */
export const KV_ENTRY_OVERHEAD_BYTES = 16;

/**
 * Limit on unsent response bytes across all clients. If it is exceeded, the client with the most
 * unsent bytes is disconnected.
 */
export const MAX_UNSENT_BYTES = 128 << 20;

/**
 * Limits on the cache of catalog results and their indexes. If either limit is exceeded, the least
 * recently used result is evicted.
 */
export const MAX_CACHED_RESULTS = 8192;
export const MAX_CACHED_RESULT_BYTES = 64 << 20;
