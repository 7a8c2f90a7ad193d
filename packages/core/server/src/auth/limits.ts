/** Limits of authentication. */

/**
 * Maximum number of passwords hashed or verified concurrently. Each takes about 50 ms on the
 * four-thread pool that disk I/O also uses, so a limit of two leaves threads free for WAL writes.
 */
export const MAX_CONCURRENT_PASSWORDS = 2;

/**
 * Maximum number of queued password operations. Further operations are rejected with
 * TooManyRequests. At the default bcrypt cost, a full queue takes half a minute to drain, which is
 * longer than any client waits.
 */
export const MAX_WAITING_PASSWORDS = 1000;

/** bcrypt's input limit in bytes. A request to set a longer password is rejected. */
export const MAX_PASSWORD_BYTES = 72;

/** Number of letters before the dot in a simple token. */
export const TOKEN_PREFIX_LETTERS = 16;

/** The size of the cache of verified signed tokens. The cache is cleared when it is full. */
export const MAX_VERIFIED_TOKENS = 10_000;

/** The size of the cache of callers by name. The cache is cleared when it is full. */
export const MAX_NAMED_CALLERS = 10_000;

/** The size of the cache of verified passwords. The cache is cleared when it is full. */
export const MAX_REMEMBERED_PASSWORDS = 10_000;
