/** Limits of the gRPC services. */

/** Backpressure limits on the unread responses of a local call. A blocked watcher catches up later. */
export const MAX_LOCAL_QUEUED_MESSAGES = 16;
export const MAX_LOCAL_QUEUED_BYTES = 512 * 1024;

/** Delay before retrying a local call that failed because no leader could serve it. */
export const INNER_RETRY_PAUSE_MS = 100;

/** Maximum number of attempts to revoke the lease of a failed call. It otherwise expires. */
export const REVOKE_ATTEMPTS = 5;

/**
 * TTL of the lease that is granted if a lock or campaign request supplies no lease. This lease is
 * never renewed.
 */
export const OWN_LEASE_TTL_SECONDS = 60;

/**
 * How long a watch's events are withheld for a missing permission before the watch is stopped, in
 * milliseconds. Tools replace a permission by revoking it and then granting it.
 */
export const WATCH_PERMISSION_GRACE_MS = 30_000;

/** A write's response may exceed the limit that was checked before the write by this factor. */
export const CLAIMED_RESPONSE_FACTOR = 2;
