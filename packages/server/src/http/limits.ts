/** Limits of the HTTP/1.1 servers. Times are in milliseconds. docs/spec/http.md 1 and 11. */

/** Maximum size of a request's headers in bytes. Larger ones get a 431 response. */
export const MAX_HEADER_BYTES = 1024 * 1024;
/**
 * Time allowed from a connection's first byte to the end of the request headers. On timeout, the
 * server responds with 408 and closes.
 */
export const HEADERS_TIMEOUT_MS = 300_000;
/**
 * Idle time after a response before the connection is closed. Go members use the same timeout for
 * peer connections.
 */
export const IDLE_TIMEOUT_MS = 300_000;
/** Maximum header fields per request. Node drops any further ones. */
export const MAX_HEADER_FIELDS = 2000;
/** Backpressure threshold for the unsent output of one response. */
export const MAX_QUEUED_OUTPUT_BYTES = 512 * 1024;
/** Time for a client to read its response after we have closed our side of the connection. */
export const LINGER_MS = 1000;
/**
 * After a request's headers have been rejected, the connection is destroyed as soon as the client
 * has sent this many bytes in total.
 */
export const MAX_REFUSED_BYTES = 4 * 1024 * 1024;
/** The default limit on a request body that is read whole. */
export const MAX_BODY_BYTES = 10 << 20;
/**
 * Maximum total size of all incomplete request bodies. If it is exceeded, the client that has sent
 * the most gets a 503 response.
 */
export const MAX_BODIES_BYTES = 256 << 20;
/** The connection is closed if a request body makes no progress for this long. */
export const BODY_STALL_MS = 30_000;
