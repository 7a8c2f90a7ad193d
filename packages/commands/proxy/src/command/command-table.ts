/** `etcd gateway` and `etcd grpc-proxy` with their flags. docs/spec/proxies.md 1 and 2. */

import { bool, type Command, duration, type FlagSpec, list, text, uint } from "@kvorum/command-kit";
import type { RunProxy } from "./process-port.ts";

/** Flags that locate the members. */
const members: readonly FlagSpec[] = [
  list("endpoints", "comma-separated member endpoints", ["127.0.0.1:2379"]),
  text("discovery-srv", "domain to query for SRV records of the cluster"),
  text("discovery-srv-name", "suffix of the SRV service name"),
  bool("insecure-discovery", "accept endpoints without TLS from SRV records"),
];

const gateway: readonly FlagSpec[] = [
  text("listen-addr", "address to listen on", "127.0.0.1:23790"),
  ...members,
  text("trusted-ca-file", "CA bundle for verifying members in SRV discovery and health checks"),
  text("cert", "client certificate file for health checks of members that require one"),
  text("key", "TLS key file for --cert"),
  duration("retry-delay", "delay before retrying a failed endpoint", 60_000),
];

const grpcProxy: readonly FlagSpec[] = [
  text("listen-addr", "address to listen on", "127.0.0.1:23790"),
  text("advertise-client-url", "proxy address to advertise to clients", "127.0.0.1:23790"),
  ...members,
  duration("endpoints-auto-sync-interval", "interval between syncs of the member list"),
  text("metrics-addr", "additional URL for /metrics and /health, as http://host:port"),
  text("resolver-prefix", "key prefix under which proxies register to appear in member lists"),
  uint("resolver-ttl", "TTL of the proxy's registration, in seconds", 0n),
  text("namespace", "prefix to add to all keys, hidden from clients"),
  text("data-dir", "directory for --auto-tls certificates", "default.proxy"),
  uint("max-send-bytes", "maximum size of a request to the cluster, in bytes", 1_572_864n),
  uint("max-recv-bytes", "maximum size of a response from the cluster, in bytes", 2_147_483_647n),
  uint("max-concurrent-streams", "maximum number of concurrent streams per client", 4_294_967_295n),
  duration("dial-keepalive-time", "idle time before pinging the cluster; 0 disables pings"),
  duration("dial-keepalive-timeout", "time to wait for a ping response", 20_000),
  bool("permit-without-stream", "no effect: clients may always ping without an active stream"),
  duration("grpc-keepalive-min-time", "minimum interval allowed between client pings", 5000),
  duration("grpc-keepalive-interval", "idle time before pinging a client", 7_200_000),
  duration("grpc-keepalive-timeout", "time to wait for a ping response", 20_000),
  text("cert", "TLS certificate file for connections to the cluster"),
  text("key", "TLS key file for --cert"),
  text("cacert", "CA bundle for verifying the cluster's certificates"),
  bool("insecure-skip-tls-verify", "skip verification of the cluster's certificates"),
  text("cert-file", "TLS certificate file for serving clients"),
  text("key-file", "TLS key file for --cert-file"),
  text("trusted-ca-file", "CA bundle for verifying client certificates"),
  text("client-crl-file", "revocation list (CRL) for client certificates"),
  bool("auto-tls", "serve clients with a generated self-signed certificate"),
  uint("self-signed-cert-validity", "validity period of generated certificates, in years", 1n),
  list("listen-cipher-suites", "comma-separated TLS cipher suites for clients"),
  text("tls-min-version", "minimum TLS version for clients", "TLS1.2"),
  text("tls-max-version", "maximum TLS version for clients (default: highest supported)"),
  bool("enable-pprof", "serve profiles under /debug/pprof/"),
  bool("debug", "enable debug logging and log every call"),
  bool(
    "experimental-serializable-ordering",
    "ensure that serializable reads never return an older revision",
  ),
  bool("experimental-enable-grpc-logging", "log every gRPC call"),
  text(
    "experimental-leasing-prefix",
    "enable leasing of keys that clients read; ownership is stored under this prefix",
  ),
];

const startGateway: Command = {
  name: "start",
  summary: "Starts the gateway",
  flags: gateway,
};

const startGrpcProxy: Command = {
  name: "start",
  summary: "Starts the gRPC proxy",
  flags: grpcProxy,
};

export const root: Command = {
  name: "etcd",
  summary: "A distributed key-value store, with a gateway and a gRPC proxy",
  subcommands: [
    {
      name: "gateway",
      summary: "Forwards TCP connections to the members of a cluster",
      subcommands: [startGateway],
    },
    {
      name: "grpc-proxy",
      summary: "Coalesces the watches, leases and reads of many clients",
      subcommands: [startGrpcProxy],
    },
  ],
};

/** Lazy loaders for the command implementations. */
export const starts: ReadonlyMap<Command, () => Promise<RunProxy>> = new Map([
  [startGateway, async () => (await import("./start-gateway.ts")).startGateway],
  [startGrpcProxy, async () => (await import("./start-grpc-proxy.ts")).startGrpcProxy],
]);
