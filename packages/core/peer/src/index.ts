/** etcd's peer protocol: Raft messages, snapshots and other requests between members. */

export { DEFAULT_TRANSPORT_LIMITS } from "./limits.ts";
export { HttpPeerRequests } from "./requests/http-peer-requests.ts";
export { MAX_RENEWAL_BATCH } from "./requests/limits.ts";
export { PeerRequestHandler } from "./requests/peer-request-handler.ts";
export {
  type HashLimits,
  type MaintenanceRequest,
  type MaintenanceResult,
  PEER_MAINTENANCE,
  type PeerHash,
  PeerLease,
  type PeerMembership,
  type PeerRelease,
  PeerRequestError,
  type PeerRequests,
  type PeerServices,
  type PeerVersions,
  RENEWAL_DEFERRED,
  type RenewalBatch,
  type RequestLimits,
} from "./requests-port.ts";
export { HttpTransport } from "./transport/http-transport.ts";
export type { HttpTransportOptions, PeerObserver } from "./transport/transport-options.ts";
export {
  type PeerReceiver,
  type PeerTransport,
  type SnapshotBody,
  SnapshotRejected,
  type SnapshotSink,
} from "./transport-port.ts";
