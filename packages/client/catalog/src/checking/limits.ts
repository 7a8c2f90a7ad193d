/** The timing and limits of health checking. docs/service-discovery/catalog.md documents them. */

/** The delay between a failed probe and the probe that confirms it. */
export const CONFIRMATION_DELAY_MS = 1000;

/**
 * Probes above this limit wait in a queue. A probe's timeout does not include the time in the
 * queue.
 */
export const MAX_PROBES_IN_FLIGHT = 256;
/**
 * The limit on concurrent probes for one service. It leaves slots for other services if all targets
 * of one service hang.
 */
export const MAX_PROBES_PER_SERVICE = 192;
/** Opening a socket is synchronous work, so only this many probes or writes start per event-loop iteration. */
export const JOBS_PER_ITERATION = 16;
/** Writes above this limit wait in a queue. */
export const MAX_WRITES_IN_FLIGHT = 32;
/**
 * How long a checker waits for its write to appear in the view. After this time, it re-evaluates
 * whether the write is needed.
 */
export const WRITE_RETRY_MS = 1000;

/** An instance flaps if it has failed or recovered `FLAP_CHANGES` times within `FLAP_WINDOW_MS`. */
export const FLAP_CHANGES = 4;
export const FLAP_WINDOW_MS = 300_000;
export const MIN_HOLD_MS = 10_000;
export const MAX_HOLD_MS = 300_000;
/**
 * The number of stored state changes. It is large enough for the hold time to reach its maximum.
 */
export const MAX_STORED_CHANGES = 16;

/**
 * How many listed instances a checker probes before it unlists an instance, to detect whether the
 * checker itself is partitioned.
 */
export const SAMPLE_SIZE = 10;
/** If the sampled probes have no clear outcome after this long, the checker accepts the failure. */
export const SAMPLE_TIMEOUT_MS = 5000;
