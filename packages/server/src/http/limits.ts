/** Bounds of the HTTP/1.1 servers. docs/spec/http.md 1 and 11; times are milliseconds. */

/** Header block of one request, in bytes; above: 431. */
export const MAX_HEADER_BYTES = 1024 * 1024;
/** From a connection's first byte to the end of a request's headers; above: 408, closed. */
export const HEADERS_TIMEOUT_MS = 300_000;
/** Silence after an answer; then the connection is closed. Go members allow as much to peers. */
export const IDLE_TIMEOUT_MS = 300_000;
/** Header fields of one request; further ones are dropped by Node. */
export const MAX_HEADER_FIELDS = 2000;
/** Unsent output of one answer above which its producer is asked to wait. */
export const MAX_QUEUED_OUTPUT_BYTES = 512 * 1024;
/** Time for a client to read its answer on a connection that we have ended. */
export const LINGER_MS = 1000;
/** What a connection may have sent in all when its head is refused; above: cut at once. */
export const MAX_REFUSED_BYTES = 4 * 1024 * 1024;
/** The default limit on a request body that is read whole. */
export const MAX_BODY_BYTES = 10 << 20;
/** The total size of all incomplete bodies. Above it, the client that has sent the most gets 503. */
export const MAX_BODIES_BYTES = 256 << 20;
/** The connection is closed if a request body makes no progress for this long. */
export const BODY_STALL_MS = 30_000;
