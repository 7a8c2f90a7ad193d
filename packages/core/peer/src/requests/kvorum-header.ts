/**
 * A header of /version responses and stream requests. A member that sends it is Kvorum and not Go
 * etcd, regardless of the version it reports, and can read the log entries of every release. A
 * header is used because the response body must match etcd's byte for byte.
 */
export const KVORUM_HEADER = "X-Kvorum";
/** Peers check only that the header is present. */
export const KVORUM_HEADER_VALUE = "3";

/** Carries `PeerReceiver.restoreId`, if it is known. */
export const RESTORE_HEADER = "X-Kvorum-Restore";

/** Carries `PeerMembership.clusterTokenHash`. */
export const CLUSTER_TOKEN_HEADER = "X-Kvorum-Cluster-Token";
