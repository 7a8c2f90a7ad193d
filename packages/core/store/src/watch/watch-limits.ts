/**
 * Watch hub limits. The caller must limit the number of watchers, because the hub accepts all of
 * them. A watcher with a unique range takes about 300 bytes.
 */

/**
 * Maximum bytes of events in one delivery of several revisions. A sink accepts a delivery as a
 * whole, so it may exceed its output limit by this much, plus the response headers.
 */
export const HELD_BYTES = 65_536;

/**
 * Number of responses, one for each watcher and revision, after which the caller of `hold` should
 * release them and yield. Sending them takes a few milliseconds.
 */
export const HELD_RESPONSES = 16_384;

/**
 * Maximum number of watchers served during apply. Each takes about 2 microseconds. Any further
 * watchers catch up from the history in later event-loop iterations.
 */
export const TURN_WATCHERS = 2048;

/** Maximum watchers served by one catch-up pass, and maximum blocked watchers that it retries. */
export const CATCH_UP_WATCHERS = 512;

/**
 * Maximum number of distinct revisions in one catch-up response. The pass stops when any watcher
 * reaches this limit.
 */
export const CATCH_UP_REVISIONS = 1000;

/**
 * Maximum changes that one pass reads from the history, matching or not, so that other watchers are
 * not starved. Revisions are never split, so a larger revision is read whole.
 */
export const CATCH_UP_SCANNED_EVENTS = 4096;

/** Number of changes that one step of a pass reads or encodes. A step takes about a millisecond. */
export const CATCH_UP_STEP_EVENTS = 512;

/** Bytes of matching records after which a pass ends at the next revision boundary. */
export const CATCH_UP_BYTES = 1_048_576;

/**
 * After a catch-up pass has picked its first watcher, it examines at most this many queued watchers
 * to find others that need the same revisions.
 */
export const CATCH_UP_EXAMINED = 4096;

/**
 * One pass in this many serves the watcher that has waited longest. The watchers that are further
 * behind will read the same revisions again.
 */
export const CATCH_UP_FIRST_COME_PASSES = 4;

/**
 * Maximum total bytes of rejected batches that are kept for a retry. A shared batch is counted once
 * for each watcher. Above this limit, a rejected batch is dropped and its events are later read
 * again from the history. That is slower, but loses no events.
 */
export const REJECTED_BYTES = 16_777_216;

/** The limits that a test can lower, so that a few watchers and events reach them. */
export interface WatchLimits {
  /** Defaults to TURN_WATCHERS. */
  readonly turnWatchers: number;
  /** Defaults to CATCH_UP_SCANNED_EVENTS. */
  readonly scannedEvents: number;
  /** Defaults to REJECTED_BYTES. */
  readonly rejectedBytes: number;
}
