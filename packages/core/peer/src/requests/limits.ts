/** Limits for non-Raft requests between members. Streams and snapshots have separate limits. */

/** Maximum body size of a lease request in bytes, as in etcd 3.7. Larger requests get 413. */
export const MAX_LEASE_REQUEST_BYTES: number = 64 * 1024;

/** Maximum number of leases in one batch of renewals. The batch fits in MAX_LEASE_REQUEST_BYTES. */
export const MAX_RENEWAL_BATCH = 8000;

/** Maximum body size in bytes of a hash request (`{"revision":N}`). Larger requests get 413. */
export const MAX_HASH_REQUEST_BYTES = 4096;

/**
 * Maximum response body size in bytes. The largest responses list a lease's keys. Exceeding the
 * limit fails the request, so that a peer cannot exhaust this member's memory.
 */
export const MAX_RESPONSE_BYTES: number = 64 * 1024 * 1024;

/**
 * Maximum connections per address. Additional concurrent requests wait for a free connection. Under
 * packet loss, stalled renewals occupy many of them until they time out.
 */
export const MAX_CONNECTIONS_PER_ADDRESS = 64;

/** Maximum idle connections per address, kept for reuse by polls that run every few seconds. */
export const MAX_IDLE_CONNECTIONS_PER_ADDRESS = 4;

/** Maximum body size in bytes of a response to `GET /kvorum/status`. */
export const MAX_STATUS_BYTES: number = 256 * 1024;

/** The largest body of a maintenance request. It holds a token, a small message or 8,192 lease IDs. */
export const MAX_MAINTENANCE_REQUEST_BYTES: number = 64 * 1024;
