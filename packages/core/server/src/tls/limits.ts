/** Limits of TLS on listeners. docs/spec/reliability.md 8. */

/** Timeout from accept to handshake completion, in milliseconds. Slower connections are closed. */
export const HANDSHAKE_TIMEOUT_MS = 10_000;
/**
 * Maximum number of unfinished handshakes per side (clients or peers). At the limit, a new
 * handshake evicts the slowest one.
 */
export const MAX_UNFINISHED_HANDSHAKES = 2048;
/**
 * Maximum number of unfinished handshakes per remote address. The limit is high because one address
 * may be a proxy for a thousand clients.
 */
export const MAX_UNFINISHED_HANDSHAKES_PER_ADDRESS = 1024;
/**
 * A handshake is not treated as slow while it waits for this server, or until this many
 * milliseconds after the server has responded. The grace period is needed because one busy host may
 * open a thousand legitimate connections concurrently.
 */
export const HANDSHAKE_GRACE_MS = 3000;
/** The minimum time charged to the scheduler's budget for starting a handshake, in milliseconds. */
export const MIN_HANDSHAKE_COST_MS = 1;
/**
 * Timeout for the name lookups that check a client certificate, in milliseconds. On timeout the
 * client is rejected.
 */
export const IDENTITY_TIMEOUT_MS = 10_000;
/**
 * Maximum number of client certificates that can wait for name lookups or the CRL. Above this
 * limit, clients are rejected.
 */
export const MAX_PENDING_IDENTITIES = 256;
/** How often the CA file and the CRL are checked for changes while connections are open. */
export const TRUST_POLL_MS = 1000;
/** The number of chains to verify, or of connections to close, between yield points. */
export const RECHECKS_PER_STEP = 16;
