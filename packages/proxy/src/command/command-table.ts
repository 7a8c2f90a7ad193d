/** `etcd gateway` and `etcd grpc-proxy` with their flags. docs/spec/proxies.md 1 and 2. */

import { bool, type Command, type FlagSpec, text } from "@kvorum/command-line";
import type { RunProxy } from "./process-port.ts";

const SECOND_NS = 1_000_000_000n;

function duration(name: string, usage: string, defaultValue = 0n): FlagSpec {
  return { name, type: "duration", defaultValue, usage };
}

function uint(name: string, usage: string, defaultValue: bigint): FlagSpec {
  return { name, type: "uint", defaultValue, usage };
}

function list(name: string, usage: string, ...defaultValue: readonly string[]): FlagSpec {
  return { name, type: "list", defaultValue, usage };
}

/** Flags that locate the members. */
const members: readonly FlagSpec[] = [
  list("endpoints", "members, separated by commas", "127.0.0.1:2379"),
  text("discovery-srv", "domain whose SRV records name the members"),
  text("discovery-srv-name", "suffix of the name of the SRV service"),
  bool("insecure-discovery", "take members without TLS from SRV records"),
];

const gateway: readonly FlagSpec[] = [
  text("listen-addr", "address to listen on", "127.0.0.1:23790"),
  ...members,
  text("trusted-ca-file", "authorities that must vouch for members found by SRV records"),
  duration(
    "retry-delay",
    "time between two tries of a member that did not answer",
    60n * SECOND_NS,
  ),
];

const grpcProxy: readonly FlagSpec[] = [
  text("listen-addr", "address to listen on", "127.0.0.1:23790"),
  text("advertise-client-url", "address under which clients find this proxy", "127.0.0.1:23790"),
  ...members,
  duration("endpoints-auto-sync-interval", "how often the cluster is asked for its members"),
  text("metrics-addr", "another URL for metrics and health, http://host:port"),
  text("resolver-prefix", "where proxies register, so that member lists show them"),
  uint("resolver-ttl", "seconds that a registration outlives its proxy", 0n),
  text("namespace", "prefix that all keys get and clients do not see"),
  text("data-dir", "where certificates of --auto-tls are kept", "default.proxy"),
  uint("max-send-bytes", "largest request to the cluster, in bytes", 1_572_864n),
  uint("max-recv-bytes", "largest answer of the cluster, in bytes", 2_147_483_647n),
  uint("max-concurrent-streams", "calls that a client may have open at once", 4_294_967_295n),
  duration("dial-keepalive-time", "silence after which the cluster is pinged, 0 for never"),
  duration("dial-keepalive-timeout", "how long an answer to that may take", 20n * SECOND_NS),
  bool("permit-without-stream", "let clients ping without an open call"),
  duration("grpc-keepalive-min-time", "how often a client may ping", 5n * SECOND_NS),
  duration("grpc-keepalive-interval", "silence after which a client is pinged", 7200n * SECOND_NS),
  duration("grpc-keepalive-timeout", "how long an answer to that may take", 20n * SECOND_NS),
  text("cert", "certificate to show to the cluster"),
  text("key", "its key"),
  text("cacert", "authorities that must vouch for the cluster's certificates"),
  bool("insecure-skip-tls-verify", "take any certificate of the cluster"),
  text("cert-file", "certificate to show to clients"),
  text("key-file", "its key"),
  text("trusted-ca-file", "authorities that must vouch for clients"),
  text("client-crl-file", "certificates of clients that are revoked"),
  bool("auto-tls", "serve clients with a certificate of this proxy's own making"),
  uint("self-signed-cert-validity", "years that such a certificate is valid", 1n),
  list("listen-cipher-suites", "cipher suites for clients, separated by commas"),
  text("tls-min-version", "lowest TLS version for clients", "TLS1.2"),
  text("tls-max-version", "highest TLS version for clients; the highest there is by default"),
  bool("enable-pprof", "serve profiles under /debug/pprof/"),
  bool("debug", "write log lines of level debug, and one for every call"),
  bool("experimental-serializable-ordering", "never answer with an older revision than before"),
  bool("experimental-enable-grpc-logging", "write a log line for every call"),
  text(
    "experimental-leasing-prefix",
    "own the keys that clients read; the prefix is for who owns what",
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
  summary: "A key-value store, and what goes in front of it",
  subcommands: [
    {
      name: "gateway",
      summary: "Forwards TCP connections to the members of a cluster",
      subcommands: [startGateway],
    },
    {
      name: "grpc-proxy",
      summary: "Joins the watches, leases and reads of many clients",
      subcommands: [startGrpcProxy],
    },
  ],
};

/** Lazy loaders for the command implementations. */
export const starts: ReadonlyMap<Command, () => Promise<RunProxy>> = new Map([
  [startGateway, async () => (await import("./start-gateway.ts")).startGateway],
  [startGrpcProxy, async () => (await import("./start-grpc-proxy.ts")).startGrpcProxy],
]);
