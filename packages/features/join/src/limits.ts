/** Timing of joins and promotions. */

/** The delay between attempts, and between probes of a member that is to be replaced. */
export const RETRY_INTERVAL_MS = 500;
/** If the reason for waiting has not changed, it is logged again at this interval. */
export const LOG_INTERVAL_MS = 10_000;

/** The timeout for connecting to a client URL, probing a peer URL, or reading a member's metrics. */
export const DIAL_TIMEOUT_MS = 3000;
/**
 * The timeout for a call. It is longer than a member's default request timeout, because the
 * member's error is more specific.
 */
export const CALL_TIMEOUT_MS = 10_000;

/**
 * A learner is considered caught up as long as it applies each committed entry within this time.
 */
export const MAX_LAG_MS = 1000;
export const LAG_CHECK_INTERVAL_MS = 200;

/** Damage that returns within this time indicates a failing disk, which a replacement cannot fix. */
export const MIN_DAMAGE_INTERVAL_MS = 86_400_000;
/** The space for the first WAL segments of a replaced member. */
export const WAL_RESERVE_BYTES = 128 << 20;
/**
 * How long a member whose data is an older copy retries its removal before it starts. A leader rejects
 * a removal until it has been connected to the other voters for five seconds.
 */
export const ROLLBACK_WAIT_MS = 6000;
