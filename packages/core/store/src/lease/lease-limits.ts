/** Lease limits. docs/spec/api.md 5. */

/** Maximum TTL in seconds. Larger requests fail with LeaseTTLTooLarge. */
export const MAX_TTL_SECONDS = 9_000_000_000;

/**
 * Maximum number of expired leases returned per poll. Any further expired leases wait for the next
 * poll, half a second later.
 */
export const EXPIRED_PER_PICK_UP = 500;

/**
 * Delay before an expired lease that still exists is returned again. Equal to the request timeout.
 */
export const EXPIRED_RETRY_MS = 7000;

/**
 * Number of leases processed per step of the incremental promotion to primary lessor. A step takes
 * under a millisecond, even before JIT compilation.
 */
export const PROMOTION_STEP_ROWS = 512;

/** Rows or comparisons per step when listing all leases. */
export const LIST_STEP_ROWS = 2048;

/**
 * A newly promoted lessor spreads out lease expiry times only if there are at least this many
 * leases.
 */
export const SPREAD_MIN_LEASES = 1000;

/**
 * Maximum number of leases that expire in the same second after a promotion. Any further leases are
 * postponed to the next second.
 */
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

/**
 * Maximum number of checkpoints written when this member stops being the leader. Leases that are
 * not checkpointed have their TTL restarted.
 */
export const LAST_CHECKPOINTS_MAX = 100_000;

/** Checkpoints in one log entry. */
export const CHECKPOINTS_PER_ENTRY = 1000;

/** Number of leases examined in each scan for checkpoints that must be cleared. */
export const CLEAR_SCAN_ROWS = 100_000;
