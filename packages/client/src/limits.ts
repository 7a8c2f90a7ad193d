/**
 * Every bound of the client: unit, default, reason, and what happens at it.
 */

/**
 * Largest request message, in bytes, when the caller sets none: what a server accepts by default.
 * A larger one is refused before it is sent, with ResourceExhausted.
 */
export const DEFAULT_MAX_REQUEST_BYTES = 2 * 1024 * 1024;

/**
 * Largest response message, in bytes, when the caller sets none: the largest that gRPC can frame
 * with a signed length, since a range has no other bound. Beyond it the call fails with
 * ResourceExhausted and the connection lives on.
 */
export const DEFAULT_MAX_RESPONSE_BYTES = 2 ** 31 - 1;

/** Milliseconds for one connection attempt when the caller sets none; then it counts as failed. */
export const DEFAULT_DIAL_TIMEOUT_MS = 2000;

/** HTTP/2 pings more often than this make servers close the connection; smaller values are raised. */
export const MIN_KEEPALIVE_TIME_MS = 10_000;

/** Pause before the second attempt to reach an endpoint; grows by the factor up to the cap. */
export const CONNECT_BACKOFF_FIRST_MS = 100;
export const CONNECT_BACKOFF_FACTOR = 1.6;
export const CONNECT_BACKOFF_CAP_MS = 3000;

/** Random part of a pause, as a fraction of it, so that clients do not come back all at once. */
export const BACKOFF_JITTER = 0.2;

/**
 * How often a read is sent in all while the answers are Unavailable; then the last error stands.
 * With the pause below that is about three seconds, longer than an election.
 */
export const MAX_READ_ATTEMPTS = 100;

/** Pause between such attempts once every endpoint has been tried. */
export const READ_RETRY_PAUSE_MS = 25;

/**
 * Part of its deadline that a read leaves to one member, then it asks another one as well; and the most
 * in milliseconds, also for reads without a deadline. A member from which bytes come is left in peace.
 */
export const READ_PATIENCE_FRACTION = 1 / 3;
export const MAX_READ_PATIENCE_MS = 5000;

/** Pause before a read that the other member refused goes to another one again. */
export const REFUSED_READ_PAUSE_MS = 250;

/** A shorter wait without a byte, as by a caller's small deadline, says nothing about a member. */
export const MIN_SILENCE_MS = 500;

/** How long a member that did not answer in time is asked only where there is no other. */
export const SILENT_MEMBER_MS = 10_000;

/**
 * A connection that carries a watch is checked every PROBE_TICK_MS. After PROBE_IDLE_TICKS checks without
 * a received byte it is probed, and the member has PROBE_TIMEOUT_MS to respond. A frozen member is
 * therefore left after at most 6 seconds, at the cost of one small request per 3 idle seconds.
 */
export const PROBE_TICK_MS = 1000;
export const PROBE_IDLE_TICKS = 3;
export const PROBE_TIMEOUT_MS = 2000;

/** A call that users and roles change under is sent again at most this often. */
export const MAX_AUTH_CHANGES_PER_CALL = 20;

/** A call that is refused for its token logs in again at most this often; then the error stands. */
export const MAX_LOGINS_PER_CALL = 2;

/**
 * How long a login waits for a member's answer; then the next member is asked. Members check
 * passwords slowly on purpose, and many clients may log in at once.
 */
export const LOGIN_ANSWER_TIMEOUT_MS = 30_000;

/**
 * Watch responses that wait for their consumer, for each watch. When one watch is full, reading
 * of the stream stops, which stops the server's sending: nothing is dropped.
 */
export const MAX_WATCH_QUEUE = 64;

/** A watch that is refused for its caller, each time after a new login, ends after this often. */
export const MAX_WATCH_REFUSALS = 20;

/** Pause before a broken watch or keep-alive stream is opened again. */
export const STREAM_RETRY_PAUSE_MS = 100;

/** Wait for a member's release in milliseconds; until it is told, the member may be an old one. */
export const VERSION_TIMEOUT_MS = 2000;

/**
 * The life of a lease of which no renewal has been answered yet and whose time nobody told, as far as
 * waiting for the first answer goes.
 */
export const UNKNOWN_LEASE_LIFE_MS = 15_000;

/** Leaving a queue of a lock or an election; what takes longer ends with the lease. */
export const WITHDRAW_TIMEOUT_MS = 5000;

/**
 * How long calls may go on over a connection whose endpoint was taken out: then it is closed, and
 * streams begin anew elsewhere.
 */
export const RETIRED_CHANNEL_MS = 5000;
