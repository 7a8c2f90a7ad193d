/** The timing and limits of health checking. docs/service-discovery.md documents them. */

/** The delay between a failed probe and the probe that confirms it. */
export const CONFIRMATION_DELAY_MS = 1000;

/** Further probes wait in a queue. Their timeout starts when they do. */
export const MAX_PROBES_IN_FLIGHT = 256;
/** Leaves slots for other services while one service's targets all hang. */
export const MAX_PROBES_PER_SERVICE = 192;
/** Opening a socket is synchronous work, so only this many probes or writes start per event-loop iteration. */
export const JOBS_PER_ITERATION = 16;
/** Further writes wait in a queue. */
export const MAX_WRITES_IN_FLIGHT = 32;
/** How long a checker waits for the view to reflect a write before it compares them again. */
export const WRITE_RETRY_MS = 1000;

/** An instance flaps if it has failed or recovered `FLAP_CHANGES` times within `FLAP_WINDOW_MS`. */
export const FLAP_CHANGES = 4;
export const FLAP_WINDOW_MS = 300_000;
export const MIN_HOLD_MS = 10_000;
export const MAX_HOLD_MS = 300_000;
/** Enough changes for the hold to reach its maximum. */
export const MAX_STORED_CHANGES = 16;

/** How many listed instances a checker probes before it unlists one, to find out whether it is cut off. */
export const SAMPLE_SIZE = 10;
/** If the sample is undecided after this long, the failure is accepted. */
export const SAMPLE_TIMEOUT_MS = 5000;
