/** Limits of the extension runtime. */

/** Delay before a failed background task is restarted. It doubles with each consecutive failure. */
export const TASK_RETRY_INITIAL_MS = 100;
/**
 * Maximum delay before a failed background task is restarted. If a task ran for at least this long
 * before failing, its delay is reset to TASK_RETRY_INITIAL_MS.
 */
export const TASK_RETRY_MAX_MS = 30_000;

/** How long shutdown waits for an extension's tasks and cleanup before it logs a warning and proceeds. */
export const STOP_TIMEOUT_MS = 3000;

/**
 * How long shutdown waits for the requests on an extension's listener. Must be less than
 * STOP_TIMEOUT_MS.
 */
export const LISTENER_GRACE_MS = 2000;
/**
 * An extension's failures are logged at most once per this interval, but every failure is counted.
 */
export const FAILURE_LOG_INTERVAL_MS = 1000;

/**
 * Maximum size of one extension's status section, encoded as JSON. A larger section is omitted, and
 * the omission is logged.
 */
export const MAX_STATUS_SECTION_BYTES = 8192;
/** A member that does not send its status within this time is reported as unreachable. */
export const STATUS_TIMEOUT_MS = 2000;

/** The number of users whose list of permissions is kept for extensions. */
export const MAX_CACHED_USERS = 128;
