/** Bounds of the services. */

/** Backpressure limits on the unread responses of a local call. A blocked watcher catches up later. */
export const MAX_LOCAL_QUEUED_MESSAGES = 16;
export const MAX_LOCAL_QUEUED_BYTES = 512 * 1024;

/** Between two attempts of a call inside this member that no leader could serve. */
export const INNER_RETRY_PAUSE_MS = 100;

/**
 * How often a place in the queue of a lock is given back while there is no leader; each attempt
 * waits for one. What is left then ends with its lease.
 */
export const WITHDRAW_ATTEMPTS = 5;

/** Of the lease that a lock or candidacy gets which brings none; nobody renews it. */
export const OWN_LEASE_TTL_SECONDS = 60;

/** Leaders that a call asks one after another, each as long as a request may take, before it fails. */
export const MAX_LEADERS_ASKED = 4;
