/**
 * A header of /version responses and stream requests. A member that sends it is Kvorum and not Go
 * etcd, regardless of the version it reports, and can read the log entries of every release. A
 * header is used because the response body must match etcd's byte for byte.
 */
export const KVORUM_HEADER = "X-Kvorum";
/** The header's value in releases that apply v2 API requests. Earlier releases send 1. */
export const APPLIES_V2 = 2;
/** The header's value in releases whose Lock and Campaign calls claim an existing waiter key. */
export const CLAIMS_LOCK_KEYS = 3;
