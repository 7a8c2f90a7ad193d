/** Proxies between clients and a cluster: `etcd gateway` and `etcd grpc-proxy`. */
export type { ProxyProcess, ServeProfile } from "./command/process-port.ts";
export { run } from "./command/run.ts";
export {
  EndpointFollower,
  type EndpointSource,
  followEndpoints,
  initialEndpoints,
  memberUrls,
} from "./endpoints/member-endpoints.ts";
export { parseRemote, type Remote, Remotes } from "./gateway/remotes.ts";
export { GrpcProxy, type GrpcProxyOptions } from "./grpc-proxy.ts";
export type { Listen, ListenTls, ProxyListener } from "./listening-port.ts";
