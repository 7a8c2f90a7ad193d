/** The bounds of this feature's own memory and delays. docs/operate/quotas.md lists those that users see. */

/** How long a request waits for its rate limit before it is rejected. */
export const MAX_WAIT_MS = 1000;
/** The same bound for the first request of a queue. */
export const MAX_FIRST_WAIT_MS = 30_000;
/** A queue is checked for canceled and expired requests at least this often. */
export const QUEUE_CHECK_MS = 100;
/**
 * Requests that arrived together also time out together. They are rejected at this rate, because
 * hundreds of rejections and the retries that follow would delay other callers for 20 ms.
 */
export const REJECTIONS_PER_MS = 4;
/**
 * The requests that wait for one rate of one caller. A request beyond these bounds is rejected after
 * MAX_WAIT_MS, and is not kept in memory.
 */
export const MAX_CALLER_WAITERS = 1000;
export const MAX_CALLER_WAITING_BYTES = 8 << 20;
/** The same bound on the bytes of all callers together. */
export const MAX_WAITING_BYTES = 64 << 20;
/** Beyond this many delayed requests in total, a request over its limit is rejected immediately. */
export const MAX_WAITERS = 20_000;

/** The Lock and Campaign calls of a caller with `max-watches` that may wait, unless that is higher. */
export const MAX_WAITING_LOCKS = 10_000;

/** Further callers share one entry and its limits, unless a rule names them. */
export const MAX_CALLERS = 10_000;
/** Idle callers are evicted while the table is larger than this. */
export const KEPT_CALLERS = 5000;
/** The report sums all further callers. */
export const REPORTED_CALLERS = 100;
/** Further leases are not attributed to a caller. */
export const MAX_TRACKED_LEASES = 200_000;

/** The interval of the rate calculation, the cleanup and the check for a changed file. */
export const TICK_MS = 1000;
/** The time constant of the moving average of rates. */
export const RATE_WINDOW_MS = 3000;
/** Space stays reserved for at most this long for a write whose outcome is never reported. */
export const RESERVATION_MS = 30_000;
/** Exceeded limits are logged at most once per caller in this interval. */
export const CALLER_LOG_INTERVAL_MS = 10_000;
/** The limit on those log lines for all callers together. */
export const LOG_LINES_PER_SECOND = 10;

/** Prefixes, and caller rules, in one file. */
export const MAX_RULES = 10_000;
/** Further warnings about one file are dropped. */
export const MAX_WARNINGS = 20;

/** Scanning this many keys or revisions counts as one read. */
export const KEYS_PER_READ = 1000;
/** The most that a heartbeat or a release may write or read while it is exempt from a limit. */
export const SMALL_BYTES = 16 << 10;
/** A larger response is not decoded to find the branch that a transaction took. */
export const MAX_DECODED_BYTES = 64 << 10;
