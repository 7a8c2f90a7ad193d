/** Bounds of the v2 API. Sizes are bytes, times milliseconds. */

/** Body of a request; a larger one is refused. */
export const MAX_BODY_BYTES = 10 << 20;
/** Parameters of a form, empty ones included; one with more is refused. */
export const MAX_FORM_PAIRS = 10_000;
/** A longer body is read as a form between other work. */
export const SHORT_FORM_CHARS = 64 * 1024;
/** Bodies of all requests that are being read at one time; beyond, the client that sends most gets 503. */
export const MAX_BODIES_BYTES = 256 << 20;
/** A body that makes no progress for this long ends the connection. */
export const BODY_STALL_MS = 30_000;
/** A client that takes nothing of a long listing for this long is cut. */
export const OUTPUT_STALL_MS = 60_000;
/** Events that wait for a watcher which does not read; at the limit its stream ends. */
export const MAX_WAITING_EVENTS = 100;
/** Parts of a key: Go members read no snapshot with much deeper trees. */
export const MAX_KEY_PARTS = 1000;
/** Seconds that a discovery token lives: the members of a new cluster are started by people. */
export const TOKEN_TTL_SECONDS = 7 * 24 * 3600;
/** Passwords remembered as verified; beyond, all are forgotten and verified again. */
export const MAX_VERIFIED_PASSWORDS = 10_000;
