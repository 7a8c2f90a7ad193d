/**
 * A /version response header indicating that the member is not Go etcd, whatever version it
 * reports, and reads log entries of every release. It is a header because the body matches etcd's
 * byte for byte.
 */
export const KVORUM_HEADER = "X-Kvorum";
/** The header's value in releases that apply v2 API requests. Earlier releases send 1. */
export const APPLIES_V2 = 2;
