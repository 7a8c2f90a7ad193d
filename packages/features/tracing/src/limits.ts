/** Tracing limits, each with its unit, rationale and behavior when reached. */

/**
 * Maximum number of finished spans queued for the collector. If the limit is exceeded, the oldest
 * batch is dropped and the drop is counted.
 */
export const MAX_QUEUED_SPANS = 2048;

/** Maximum spans per export request. A full batch is sent immediately. */
export const BATCH_SPANS = 512;

/** How long a span waits for its batch to fill, in milliseconds. */
export const BATCH_INTERVAL_MS = 5000;

/**
 * Timeout for connecting to the collector and for its response, in milliseconds. After a timeout,
 * the batch is retried.
 */
export const EXPORT_TIMEOUT_MS = 10_000;

/** Cap on the exponential backoff while the collector is unavailable, in milliseconds. */
export const MAX_RETRY_PAUSE_MS = 60_000;

/** How long server shutdown waits for the last spans to be exported, in milliseconds. */
export const LAST_EXPORT_TIMEOUT_MS = 1000;
