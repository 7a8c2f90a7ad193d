/**
 * A /version response header. It indicates that the member is not Go etcd, whatever version it
 * reports, and that it can read the log entries of every release. A header is used because the body
 * must match etcd's byte for byte.
 */
export const KVORUM_HEADER = "X-Kvorum";
/** The header's value in releases that apply v2 API requests. Earlier releases send 1. */
export const APPLIES_V2 = 2;
