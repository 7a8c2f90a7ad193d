/** Limits of authentication. */

/**
 * Maximum number of passwords hashed or verified concurrently. Each takes about 50 ms on the
 * thread pool that disk I/O also uses, so a limit of two leaves threads free for WAL writes.
 */
export const MAX_CONCURRENT_PASSWORDS = 2;

/**
 * Limits on the queued password operations whose callers are still waiting: their number, and the
 * total size of their requests. Further operations are rejected.
 */
export const MAX_WAITING_PASSWORDS = 10_000;
export const MAX_WAITING_PASSWORD_BYTES = 16 << 20;

/**
 * The time charged to the scheduler's budget for starting a password operation. It covers the work
 * that follows a cache hit, such as the proposal of a login.
 */
export const PASSWORD_START_COST_MS = 0.1;

/** bcrypt's input limit in bytes. A request to set a longer password is rejected. */
export const MAX_PASSWORD_BYTES = 72;

/** Number of letters before the dot in a simple token. */
export const TOKEN_PREFIX_LETTERS = 16;

/** The size of the cache of verified signed tokens. The cache is cleared when it is full. */
export const MAX_VERIFIED_TOKENS = 10_000;

/** The size of the cache of callers by name. The cache is cleared when it is full. */
export const MAX_NAMED_CALLERS = 10_000;

/** The size of the cache of verified passwords. The oldest entry is evicted when it is full. */
export const MAX_REMEMBERED_PASSWORDS = 10_000;

/** The number of verified passwords that one connection can reuse without queueing. */
export const MAX_PASSWORDS_PER_CONNECTION = 16;
