/** Limits of auth. */

/**
 * Maximum number of simple tokens in memory (etcd has no limit). At the limit, the token closest to
 * expiry is evicted and its user must log in again. A token takes about 200 bytes.
 */
export const MAX_SIMPLE_TOKENS = 500_000;

/** Idle TTL of a simple token (--auth-token-ttl). 300 s, as in etcd. */
export const DEFAULT_TOKEN_TTL_MS = 300_000;

/**
 * Minimum interval between extensions of a token's TTL. The interval saves two map operations per
 * call for a busy client. As a result, a token may expire early by at most this interval.
 */
export const TOKEN_EXTENSION_GRAIN_MS = 1000;

/**
 * Maximum number of shared tokens. At the limit, the quarter that is closest to expiry is no longer
 * shared. A token takes about 60 bytes in a table, plus its user's name.
 */
export const MAX_SHARED_TOKENS = 20_000;

/** The tokens of users with longer names are not shared, which bounds the size of a table. */
export const MAX_SHARED_NAME_LENGTH = 256;
