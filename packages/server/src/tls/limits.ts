/** Bounds of TLS on listeners. docs/spec/reliability.md 8. */

/** From accept to the end of the handshake, in milliseconds; slower connections are closed. */
export const HANDSHAKE_TIMEOUT_MS = 10_000;
/** Unfinished handshakes of one side, clients or peers; the slowest one makes room for the next. */
export const MAX_UNFINISHED_HANDSHAKES = 2048;
/** The same for one remote address, behind which there may be a proxy with a thousand clients. */
export const MAX_UNFINISHED_HANDSHAKES_PER_ADDRESS = 1024;
/**
 * A handshake is not slow while it waits for us, nor so soon after our answer: a thousand honest
 * clients may come from one busy machine at once.
 */
export const HANDSHAKE_GRACE_MS = 3000;
/** The least time that starting a handshake is charged to the scheduler's budget, in milliseconds. */
export const MIN_HANDSHAKE_COST_MS = 1;
/**
 * For the names that a client certificate is checked against, in milliseconds; then the client is
 * refused.
 */
export const IDENTITY_TIMEOUT_MS = 10_000;
/** Client certificates that wait for their names, or for the revocation list; more are refused. */
export const MAX_PENDING_IDENTITIES = 256;
