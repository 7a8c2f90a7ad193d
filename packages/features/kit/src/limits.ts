/** Limits that all HTTP features share. docs/develop/plain-api.md lists the limits that users may run into. */

export const API_PREFIX = "/api/v1";

/**
 * Maximum number of pages that are built concurrently. Further requests wait, which bounds memory.
 * A memory limit may lower it.
 */
export const MAX_CONCURRENT_PAGES = 16;
/** The memory that is reserved for a page whose size is not known yet. */
export const RESERVED_PAGE_BYTES = 4 << 20;
/** The estimated size of an entry as JSON, without its key and value. */
export const ENTRY_OVERHEAD_BYTES = 100;
/**
 * A transaction counts as large if measuring it takes more steps of the key index. Deleted keys add
 * no bytes, so the size alone does not bound this work, which precedes the permission check.
 */
export const MAX_MEASURING_STEPS = 1024;
/** The largest response of a transaction or another single call. Larger reads must use pages. */
export const MAX_CALL_RESPONSE_BYTES = 16 << 20;
/** A response may also hold this many of the largest values: a new and a previous one, plus metadata. */
export const VALUES_PER_RESPONSE = 3;
/** Responses of at least this size count against MAX_UNSENT_BYTES until the client has read them. */
export const TRACKED_RESPONSE_BYTES = 16 << 10;
/** A client is disconnected if it does not read any data of a pending response for this long. */
export const OUTPUT_STALL_MS = 60_000;
/**
 * Maximum number of attempts for a call that fails because users or roles changed while it was in
 * flight.
 */
export const AUTH_CHANGE_ATTEMPTS = 3;
/**
 * Maximum number of concurrent requests that call other members. Further requests are queued, which
 * bounds the number of connections.
 */
export const MAX_CONCURRENT_REMOTE_REQUESTS = 8;
/**
 * Maximum number of concurrent calls forwarded by `/rpc?member=`. These calls have a separate
 * limit, so that they cannot block `/cluster`.
 */
export const MAX_CONCURRENT_FORWARDED_CALLS = 8;
