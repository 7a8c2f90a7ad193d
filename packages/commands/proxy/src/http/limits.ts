/** Limits of the HTTP proxy. Sizes are in bytes and durations in milliseconds. */

/** Maximum number of concurrent client connections. Further connections are closed on accept. */
export const MAX_CONNECTIONS = 10_000;
/** Maximum size of a request body, which is buffered until a member accepts the request. */
export const MAX_BODY_BYTES = 16 << 20;
/** Maximum number of idle connections kept open to each member. */
export const MAX_IDLE_CONNECTIONS = 128;
/** Refresh interval for the member list while no member is known. */
export const EMPTY_REFRESH_MS = 1000;
/** Timeout for each member-list request. */
export const MEMBERS_TIMEOUT_MS = 2000;
