/** The client library: one Client for a cluster, its methods, watches and leases. */

export { allowManyListeners, pause } from "@kvorum/base/system";
export {
  CallFailure,
  type CallMetadata,
  type Channel,
  type ChannelStream,
  type Connect,
} from "./channel.ts";
export {
  type CallOptions,
  Client,
  type ClientOptions,
  type Credentials,
  type FailedAttempt,
  type StreamOptions,
} from "./client.ts";
export { ConnectionError } from "./connection-error.ts";
export { campaign, type Leadership, type ObservedLeader, observeLeaders } from "./election.ts";
export { eachEvent, eventsOf } from "./encoded-events.ts";
export {
  addressText,
  type Endpoint,
  EndpointError,
  endpointUrl,
  parseEndpoint,
  usesTls,
} from "./endpoint.ts";
export type { ConnectionChange } from "./endpoint-pool.ts";
export { syncEndpoints } from "./endpoint-sync.ts";
export {
  ClientError,
  type ClientErrorCode,
  canceledError,
  closedError,
  deadlineError,
  statusText,
  withUnknownOutcome,
} from "./errors.ts";
export { type ConnectorOptions, grpcConnector, type TlsOptions } from "./grpc-connector.ts";
export { type KeepAliveResponse, keepAlive, keepAliveOnce } from "./keep-alive.ts";
export { LeaseSession } from "./lease-session.ts";
export {
  DEFAULT_DIAL_TIMEOUT_MS,
  DEFAULT_MAX_REQUEST_BYTES,
  DEFAULT_MAX_RESPONSE_BYTES,
  MIN_KEEPALIVE_TIME_MS,
} from "./limits.ts";
export { acquireLock, type HeldLock } from "./lock.ts";
export { auth, cluster, kv, lease, type Method, maintenance, watchMethod } from "./methods.ts";
export { withProxyFallback } from "./proxy-fallback.ts";
export { asClientErrors, ClientRecipeCalls, type RecipeCallsOptions } from "./recipe-calls.ts";
export { type ReadTls, renewingConnector } from "./renewing-connector.ts";
export { type Retried, retryWrite } from "./retry-write.ts";
export { shareIdentity } from "./shared-identity.ts";
export {
  type FoundEndpoints,
  findEndpoints,
  type ResolveSrv,
  resolveSrv,
  type SrvRecord,
} from "./srv-records.ts";
export { referencedTimers, systemClock } from "./system-ports.ts";
export type { ClientStream } from "./typed-stream.ts";
export {
  isTemporary,
  type Watch,
  WatchConnection,
  type WatchConnectionOptions,
  type WatchRequest,
  type WatchResponse,
} from "./watch.ts";
