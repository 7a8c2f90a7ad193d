/**
 * Limits for name lookups. Each documents its unit, default, rationale and what happens when it is
 * reached.
 */

/**
 * Timeout for one DNS query, in milliseconds. The query is then retried on the next server or the
 * same one.
 */
export const QUERY_TIMEOUT_MS = 2_000;

/** Number of attempts per name server. */
export const QUERY_TRIES = 2;

/**
 * Milliseconds to wait for the other address family once one has resolved, because some name
 * servers never respond to IPv6 queries. The addresses received by then are used.
 */
export const OTHER_FAMILY_MS = 300;

/**
 * Deadline in milliseconds for a whole lookup, across all candidate names and servers. The lookup
 * then fails.
 */
export const LOOKUP_DEADLINE_MS = 15_000;

/**
 * Milliseconds that a connection waits for a lookup if cached addresses exist. It then uses the
 * cached addresses, and the lookup continues for the next connection.
 */
export const REMEMBERED_AFTER_MS = 250;

/**
 * Cache TTL for a lookup result, in milliseconds. An unreachable peer is dialled ten times a
 * second, and a peer that returns at a new address should be found quickly.
 */
export const FRESH_MS = 1_000;

/**
 * Maximum number of cached names, far more than a cluster's peers have. Above it, the oldest entry
 * is evicted.
 */
export const MAX_REMEMBERED_NAMES = 256;
