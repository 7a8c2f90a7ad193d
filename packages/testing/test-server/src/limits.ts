/** Limits of the test server. */

/**
 * Step size for advancing the clock of a single-member cluster, in milliseconds. The step can be
 * large because a single member does not depend on heartbeats.
 */
export const LONE_STEP_MS = 500;
/** Step size for advancing a cluster's clock, in milliseconds: one heartbeat interval. */
export const CLUSTER_STEP_MS = 100;

/** Maximum number of members in a test cluster. */
export const MAX_MEMBERS = 7;
