/**
 * Limits for name lookups. The comment on each limit gives its unit, default and rationale, and
 * says what happens when the limit is reached.
 */

/**
 * Timeout for one DNS query, in milliseconds. After a timeout, the query is retried on the next
 * server or on the same server.
 */
export const QUERY_TIMEOUT_MS = 2_000;

/** Number of attempts per name server. */
export const QUERY_TRIES = 2;

/**
 * Milliseconds to wait for the second address family after the first has resolved. Some name
 * servers never respond to IPv6 queries. After this time, the addresses received so far are used.
 */
export const OTHER_FAMILY_MS = 300;

/**
 * Timeout in milliseconds for a whole lookup, across all candidate names and servers. A lookup that
 * takes longer fails.
 */
export const LOOKUP_DEADLINE_MS = 15_000;

/**
 * How long a connection waits for a lookup if cached addresses exist, in milliseconds. After this
 * time the connection uses the cached addresses. The lookup keeps running, so that the next
 * connection can use its result.
 */
export const REMEMBERED_AFTER_MS = 250;

/**
 * Cache TTL for a lookup result, in milliseconds. An unreachable peer is dialled ten times a
 * second, and a peer that returns at a new address should be found quickly.
 */
export const FRESH_MS = 1_000;

/**
 * Maximum number of cached names, which is far more than the peers of a cluster need. Above the
 * limit, the oldest entry is evicted.
 */
export const MAX_REMEMBERED_NAMES = 256;
