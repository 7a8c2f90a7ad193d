/** Bounds of the proxy. Sizes are bytes, times milliseconds. */

/** Clients connected at one time; further ones are closed at accept. */
export const MAX_CONNECTIONS = 10_000;
/** Body of one request, which is held until a member has taken it. */
export const MAX_BODY_BYTES = 16 << 20;
/** Connections kept open towards each member. */
export const MAX_IDLE_CONNECTIONS = 128;
/** Between looks for the members while none is known. */
export const EMPTY_REFRESH_MS = 1000;
/** For each member that is asked for the others. */
export const MEMBERS_TIMEOUT_MS = 2000;
