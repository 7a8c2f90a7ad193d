/** The thresholds of automatic maintenance. docs/operate/maintenance.md lists them for operators. */

const HOUR_MS = 3_600_000;

/** How often the local sizes are checked. Other members are queried only before a defragmentation. */
export const CHECK_INTERVAL_MS = 100;
/** How often a member polls the other members while it is waiting to defragment. */
export const QUEUE_POLL_INTERVAL_MS = 250;
/** The delay after a failed action, and between checks of an unhealthy cluster. */
export const RETRY_INTERVAL_MS = 2000;

/**
 * A file is defragmented if its free space is at least this fraction of its size and at least
 * `MIN_FREE_BYTES`.
 */
export const FREE_SHARE = 0.5;
export const MIN_FREE_BYTES: number = 100 << 20;
/**
 * A file that exceeds `SAFE_QUOTA_SHARE` of the quota is defragmented if this fraction of the file
 * is free space.
 */
export const NEAR_QUOTA_FREE_SHARE = 0.1;
/** A routine defragmentation starts no sooner than this long after the previous defragmentation. */
export const ROUTINE_DEFRAG_INTERVAL_MS: number = HOUR_MS;
/**
 * How long recovery waits before it retries a failed defragmentation, which may have filled the
 * disk.
 */
export const FAILED_DEFRAG_INTERVAL_MS = 60_000;

/** Recovery starts when the file reaches this share of the quota. */
export const RECOVERY_QUOTA_SHARE = 0.9;
/**
 * Recovery tries to shrink the file below this fraction of the quota. It disarms the alarm only
 * after it has succeeded.
 */
export const SAFE_QUOTA_SHARE = 0.8;
/**
 * Recovery skips a defragmentation that would free less than this fraction of the quota, because it
 * could otherwise repeat forever.
 */
export const MIN_GAIN_QUOTA_SHARE = 0.01;

/** The sliding window of --auto-space-max-disarms. */
export const DISARM_WINDOW_MS: number = HOUR_MS;

/**
 * How long the leader waits before it defragments, so that followers can queue for defragmentation
 * first.
 */
export const LEADER_DELAY_MS: number = 2 * QUEUE_POLL_INTERVAL_MS;
/**
 * A voter is unhealthy if its applied index lags the commit index by more than this many entries.
 */
export const MAX_LAG_ENTRIES = 5000;

/** The revision is sampled this many times per --auto-space-min-history. */
export const HISTORY_SAMPLES = 100;
/** The number of past actions in the status section. */
export const RECENT_ACTIONS = 10;
