/** The limits of tracing: unit, reason, and what happens at each. */

/** Finished spans that wait for the collector; beyond, the oldest batch is dropped and counted. */
export const MAX_QUEUED_SPANS = 2048;

/** Spans of one message to the collector; as many that wait are sent at once. */
export const BATCH_SPANS = 512;

/** Milliseconds that a span waits for others. */
export const BATCH_INTERVAL_MS = 5000;

/** Milliseconds to reach the collector, and for its answer; then the batch is tried again. */
export const EXPORT_TIMEOUT_MS = 10_000;

/** Between two attempts while the collector is away: doubled up to this, in milliseconds. */
export const MAX_RETRY_PAUSE_MS = 60_000;

/** Milliseconds that the end of the server waits for the last spans to be taken. */
export const LAST_EXPORT_TIMEOUT_MS = 1000;
