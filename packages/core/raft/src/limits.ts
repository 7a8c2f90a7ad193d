/**
 * Limits of the Raft core. Flow-control limits are configurable in RaftConfig and default to the
 * values that an etcd member uses. All other limits are fixed.
 */

/** Maximum encoded bytes of entries in one append. Remaining entries go into the next message. */
export const DEFAULT_MAX_MESSAGE_BYTES = 1024 * 1024;

/** Maximum in-flight appends per follower. At the limit, entries wait for an acknowledgement. */
export const DEFAULT_MAX_INFLIGHT_MESSAGES = 512;

/**
 * Maximum number of pending reads. The limit applies separately to reads that wait for the leader's
 * first commit and reads that wait for a quorum. Without a limit, a partitioned leader would
 * accumulate reads indefinitely. At the limit, a read is dropped like a lost message, and the
 * requester retries.
 */
export const MAX_WAITING_READS = 65_536;
