/** Lease limits. docs/spec/api.md 5. */

/** Maximum TTL in seconds. Larger requests fail with LeaseTTLTooLarge. */
export const MAX_TTL_SECONDS = 9_000_000_000;

/**
 * Maximum expired leases returned per poll. The rest wait for the next poll, half a second later.
 */
export const EXPIRED_PER_PICK_UP = 500;

/**
 * Delay before an expired lease that still exists is returned again. Equal to the request timeout.
 */
export const EXPIRED_RETRY_MS = 7000;

/** Rows processed per promotion step. Takes under a millisecond, even before JIT compilation. */
export const PROMOTION_STEP_ROWS = 512;

/** Rows or comparisons per step when listing all leases. */
export const LIST_STEP_ROWS = 2048;

/** Minimum number of leases for a promotion to spread out their expiries. */
export const SPREAD_MIN_LEASES = 1000;

/** Maximum expiries per second after a promotion. The excess moves to the next second. */
export const SPREAD_ENDS_PER_SECOND = 750;

/** Time between two checkpoints of a lease. */
export const CHECKPOINT_INTERVAL_MS = 300_000;

/**
 * Leases with a TTL below this are not checkpointed while the member runs, because they expire soon
 * even if their TTL is restarted.
 */
export const CHECKPOINT_MIN_TTL_SECONDS = 10;

/** When leadership ends, leases renewed within this time need no checkpoint. */
export const CHECKPOINT_MIN_AGE_MS = 1000;

/** Maximum checkpoints written when leadership ends. The remaining leases restart their TTL. */
export const LAST_CHECKPOINTS_MAX = 100_000;

/** Checkpoints in one log entry. */
export const CHECKPOINTS_PER_ENTRY = 1000;

/** Leases examined per scan for checkpoints to clear. */
export const FORGOTTEN_ROWS = 100_000;
