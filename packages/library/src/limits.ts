/** Bounds of the library: unit, default, reason. */

/** Milliseconds for one call, connecting included: longer than an election. */
export const DEFAULT_CALL_TIMEOUT_MS = 5_000;

/** Keys that `scan` asks for at a time. */
export const DEFAULT_PAGE_KEYS = 500;

/** Attempts of `update` before it gives up: each one lost against another writer of the same key. */
export const MAX_UPDATE_ATTEMPTS = 1_000;

/** Seconds that a lock, a leadership or a registration outlives a process that is gone. */
export const DEFAULT_TTL_SECONDS = 15;

/**
 * Part of a lease's life after which it is renewed, and that one try may take where there are several
 * members: two more tries are left then.
 */
export const RENEWAL_FRACTION = 1 / 3;

/** Pause before a lease's renewal is tried again, in milliseconds. */
export const RENEWAL_RETRY_MS = 250;

/**
 * Who gives up waiting for a lock or the like leaves its place first, and waits so many milliseconds for
 * that: a program may close its client next. What takes longer goes on behind it.
 */
export const CLEANUP_GRACE_MS = 500;

/** Milliseconds for leaving a place; what cannot be left in that time ends with its lease. */
export const CLEANUP_TIMEOUT_MS = 5_000;

/**
 * Milliseconds that a live map gives a change to arrive before it asks the server how far it has come, and
 * between two such questions: a server that is busy with the watch leaves them unanswered.
 */
export const PROGRESS_INTERVAL_MS = 50;

/** Changes that wait for a reader of a live map before they are folded into one. */
export const MAX_WAITING_CHANGES = 1_024;

/** Items of a queue that one look takes in. */
export const QUEUE_PAGE_ITEMS = 32;

/** How often a snapshot is asked for in all, each time with a new token, before its refusal stands. */
export const MAX_SNAPSHOT_ATTEMPTS = 3;
