/**
 * The table of server flags: name, kind, default, group and description, one per line. Command-line
 * parsing, environment variables, the configuration file, the help text and the typed settings all
 * derive from it. Flags from releases before 3.7 are in older-flags.ts. Settings that are not
 * supported yet are in unsupported.ts, with the reasons. docs/spec/etcd-command.md 2.
 *
 * A flag's environment variable is `ETCD_` plus its name in upper case, with `_` for `-`.
 */

import type { FlagKind, KindValues } from "./flag-kinds.ts";
import { parseServerUrls } from "./server-url.ts";

export type FlagGroup =
  | "Member"
  | "Clustering"
  | "Security"
  | "Authentication"
  | "Logging"
  | "Monitoring and tracing"
  | "Features and tuning"
  | "Unsafe"
  | "Configuration";

export interface FlagSpec<K extends FlagKind = FlagKind> {
  readonly kind: K;
  readonly initial: KindValues[K];
  /** The heading in --help. */
  readonly group: string;
  readonly help: string;
  /** The warning logged when the flag is set, or null if it is not deprecated. */
  readonly deprecated: string | null;
  /** The flag works, but --help and the manual omit it. */
  readonly isHidden?: boolean;
}

/** The flags of an extension, by name. */
export type FlagTable = { readonly [name: string]: FlagSpec };

export type FlagValues<Table extends FlagTable> = {
  readonly [N in keyof Table]: KindValues[Table[N]["kind"]];
};

/** Declares a flag. The return type preserves the flag's kind. */
export function flag<K extends FlagKind>(
  group: string,
  kind: K,
  initial: KindValues[K],
  help: string,
  deprecated: string | null = null,
): FlagSpec<K> {
  return { kind, initial, group, help, deprecated };
}

const of: <K extends FlagKind>(
  group: FlagGroup,
  kind: K,
  initial: KindValues[K],
  help: string,
  deprecated?: string,
) => FlagSpec<K> = flag;

const DEFAULT_PEER_URLS = parseServerUrls("http://localhost:2380");
/** The niceness that a member requests by default, on a best-effort basis. */
export const DEFAULT_NICENESS = -10;
const DEFAULT_CLIENT_URLS = parseServerUrls("http://localhost:2379");

export const DEFAULT_NAME = "default";
/** The default of --initial-cluster. It is rewritten if the member has a custom name. */
export const DEFAULT_INITIAL_CLUSTER = "default=http://localhost:2380";

const SECOND_MS = 1000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;

// biome-ignore format: a table reads best with one flag a line
const table = {
  "name": of("Member", "text", DEFAULT_NAME, "Name of this member."),
  "data-dir": of("Member", "text", "", "Path to the data directory. Defaults to '<name>.etcd'."),
  "wal-dir": of("Member", "text", "", "Path to a dedicated write-ahead log (WAL) directory."),
  "snapshot-count": of("Member", "uint64", 10_000, "Number of applied entries that triggers a Raft snapshot."),
  "snapshot-catchup-entries": of("Member", "uint64", 5000, "Number of log entries to keep after a snapshot so that slow followers can catch up."),
  "catch-up-log-bytes": of("Member", "uint64", 0, "Bytes of WAL to keep for a lagging follower, so that it needs no snapshot. 0 is half of the store's size, at most 4 GiB."),
  "heartbeat-interval": of("Member", "uint", 100, "Heartbeat interval in milliseconds."),
  "election-timeout": of("Member", "uint", 1000, "Time in milliseconds without a heartbeat before an election starts."),
  "initial-election-tick-advance": of("Member", "boolean", true, "Shorten the first election timeout at startup."),
  "listen-peer-urls": of("Member", "urls", DEFAULT_PEER_URLS, "URLs to listen on for peers."),
  "listen-client-urls": of("Member", "urls", DEFAULT_CLIENT_URLS, "URLs to listen on for clients, gRPC and HTTP."),
  "listen-client-http-urls": of("Member", "optionalUrls", [], "URLs to listen on for HTTP clients. If set, --listen-client-urls serve only gRPC."),
  "max-snapshots": of("Member", "uint", 5, "Maximum number of snapshot files to keep; 0 is unlimited.", "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8."),
  "max-wals": of("Member", "uint", 5, "Maximum number of WAL files to keep; 0 is unlimited."),
  "memory-mlock": of("Member", "boolean", false, "Lock the database file in memory, so that its pages are never evicted."),
  "quota-backend-bytes": of("Member", "int64", 0, "Database size quota in bytes; 0 means 2 GiB, and a negative value disables it."),
  "backend-bbolt-freelist-type": of("Member", "text", "map", "Accepted for compatibility; has no effect on LMDB.", "--backend-bbolt-freelist-type has no effect on LMDB"),
  "backend-batch-interval": of("Member", "duration", 0, "Maximum time before a backend commit; 0 means 100ms, or 1s while little is written."),
  "backend-batch-limit": of("Member", "int", 0, "Maximum number of operations in a backend commit; 0 means 10000."),
  "max-txn-ops": of("Member", "uint", 128, "Maximum number of operations in a transaction."),
  "max-request-bytes": of("Member", "uint", 1_572_864, "Maximum client request size in bytes."),
  "max-concurrent-streams": of("Member", "uint32", 4_294_967_295, "Maximum number of concurrent HTTP/2 streams per client connection."),
  "grpc-keepalive-min-time": of("Member", "duration", 5 * SECOND_MS, "Minimum interval allowed between client pings."),
  "grpc-keepalive-interval": of("Member", "duration", 2 * HOUR_MS, "Interval between server pings on an idle connection; 0 disables them."),
  "grpc-keepalive-timeout": of("Member", "duration", 20 * SECOND_MS, "Time to wait for a ping response before closing the connection; 0 disables it."),
  "socket-reuse-port": of("Member", "boolean", false, "Set SO_REUSEPORT on listeners."),
  "socket-reuse-address": of("Member", "boolean", false, "Has no effect: SO_REUSEADDR is always set.", "--socket-reuse-address has no effect: SO_REUSEADDR is always set"),
  "enable-grpc-gateway": of("Member", "boolean", true, "Serve the JSON gateway under /v3/."),
  "enable-v2": of("Member", "boolean", true, "Serve the v2 API under /v2/. If set explicitly, v3 auth does not protect v2 keys."),
  "raft-read-timeout": of("Member", "duration", 5 * SECOND_MS, "Read timeout of peer connections; at least 5s."),
  "raft-write-timeout": of("Member", "duration", 5 * SECOND_MS, "Write timeout of peer connections; at least 5s."),
  "feature-gates": of("Member", "gates", {}, "Feature gates to enable or disable, as Name=true,Other=false."),

  "initial-advertise-peer-urls": of("Clustering", "urls", DEFAULT_PEER_URLS, "Peer URLs to advertise to the rest of the cluster."),
  "peer-dial-urls": of("Clustering", "text", "", "Where to dial members instead of at their stored peer URLs, as name=url,name=url. Lets a quorum form after the addresses have changed."),
  "initial-cluster": of("Clustering", "text", DEFAULT_INITIAL_CLUSTER, "Initial cluster members for bootstrapping, as name=url,name=url."),
  "initial-cluster-state": of("Clustering", "clusterState", "new", "'new' to bootstrap a cluster, 'existing' to join one."),
  "initial-cluster-token": of("Clustering", "text", "etcd-cluster", "Token from which the cluster ID and member IDs are derived at bootstrap."),
  "advertise-client-urls": of("Clustering", "urls", DEFAULT_CLIENT_URLS, "Client URLs to advertise to the rest of the cluster."),
  "discovery-token": of("Clustering", "text", "", "Token of the discovery service."),
  "discovery-endpoints": of("Clustering", "set", [], "Endpoints of the discovery service."),
  "discovery-dial-timeout": of("Clustering", "duration", 2 * SECOND_MS, "Dial timeout for discovery."),
  "discovery-request-timeout": of("Clustering", "duration", 5 * SECOND_MS, "Request timeout for discovery."),
  "discovery-keepalive-time": of("Clustering", "duration", 2 * SECOND_MS, "Keep-alive interval for discovery."),
  "discovery-keepalive-timeout": of("Clustering", "duration", 6 * SECOND_MS, "Keep-alive timeout for discovery."),
  "discovery-insecure-transport": of("Clustering", "boolean", true, "Disable TLS for connections to the discovery service."),
  "discovery-insecure-skip-tls-verify": of("Clustering", "boolean", false, "Skip server certificate verification for discovery."),
  "discovery-cert": of("Clustering", "text", "", "Client certificate for discovery."),
  "discovery-key": of("Clustering", "text", "", "Client key for discovery."),
  "discovery-cacert": of("Clustering", "text", "", "CA for discovery."),
  "discovery-user": of("Clustering", "text", "", "User for discovery, as name[:password]."),
  "discovery-password": of("Clustering", "text", "", "Password for discovery."),
  "discovery": of("Clustering", "text", "", "v2 discovery URL used to bootstrap the cluster."),
  "discovery-proxy": of("Clustering", "text", "", "HTTP proxy for requests to the v2 discovery service."),
  "discovery-fallback": of("Clustering", "fallback", "exit", "Action if the cluster is full: 'exit' or 'proxy'. 'proxy' has an effect only with --discovery, and is then the default."),
  "discovery-srv": of("Clustering", "text", "", "DNS domain with the cluster's SRV records."),
  "discovery-srv-name": of("Clustering", "text", "", "Suffix of the SRV service name."),
  "proxy": of("Clustering", "proxyMode", "off", "Run as an HTTP proxy instead of a member: 'off', 'on' or 'readonly'."),
  "proxy-failure-wait": of("Clustering", "uint", 5000, "Time in milliseconds before a failed member is retried."),
  "proxy-refresh-interval": of("Clustering", "uint", 30_000, "Interval in milliseconds between refreshes of the member list."),
  "proxy-dial-timeout": of("Clustering", "uint", 1000, "Timeout in milliseconds for connecting to a member; 0 disables it."),
  "proxy-write-timeout": of("Clustering", "uint", 5000, "Timeout in milliseconds for writing a request to a member; 0 disables it."),
  "proxy-read-timeout": of("Clustering", "uint", 0, "Idle timeout in milliseconds for reading a response; 0 disables it, as watches require."),
  "strict-reconfig-check": of("Clustering", "boolean", true, "Reject membership changes that would cause quorum loss."),
  "pre-vote": of("Clustering", "boolean", true, "Hold a pre-vote before an election, so that an isolated member cannot depose the leader."),
  "fast-failover": of("Clustering", "boolean", true, "Start an election as soon as the leader's process exits, without waiting for --election-timeout. Requires --pre-vote."),
  "redirect-when-isolated": of("Clustering", "boolean", true, "While this member is cut off from the leader, make clients retry their calls and watches on other members."),
  "auto-compaction-retention": of("Clustering", "text", "0", "History to retain, as a duration or a number; 0 disables auto compaction."),
  "auto-compaction-mode": of("Clustering", "text", "periodic", "'periodic' or 'revision'."),
  "v2-deprecation": of("Clustering", "deprecation", [], "Any stage other than not-yet, such as write-only, makes this member reject v2 writes.", "--v2-deprecation is deprecated and scheduled for removal in v3.8."),

  "cert-file": of("Security", "text", "", "TLS certificate file for the client listeners."),
  "key-file": of("Security", "text", "", "TLS key file for the client listeners."),
  "client-cert-auth": of("Security", "boolean", false, "Require and verify client certificates."),
  "client-cert-file": of("Security", "text", "", "TLS certificate file that this member uses to connect to client listeners."),
  "client-key-file": of("Security", "text", "", "TLS key file for --client-cert-file."),
  "client-crl-file": of("Security", "text", "", "Revocation list for client certificates."),
  "client-cert-allowed-hostname": of("Security", "list", [], "Hostnames allowed in client certificates."),
  "trusted-ca-file": of("Security", "text", "", "CA for client certificates."),
  "auto-tls": of("Security", "boolean", false, "Generate a self-signed certificate for the client listeners."),
  "peer-cert-file": of("Security", "text", "", "TLS certificate file for the peer listeners."),
  "peer-key-file": of("Security", "text", "", "TLS key file for the peer listeners."),
  "peer-client-cert-auth": of("Security", "boolean", false, "Require and verify peer client certificates."),
  "peer-client-cert-file": of("Security", "text", "", "TLS certificate file for outgoing peer connections."),
  "peer-client-key-file": of("Security", "text", "", "TLS key file for outgoing peer connections."),
  "peer-trusted-ca-file": of("Security", "text", "", "CA for peer certificates."),
  "peer-cert-allowed-cn": of("Security", "list", [], "Common names (CN) allowed in peer certificates."),
  "peer-cert-allowed-hostname": of("Security", "list", [], "Hostnames allowed in peer certificates."),
  "peer-auto-tls": of("Security", "boolean", false, "Generate a self-signed certificate for the peer listeners."),
  "peer-crl-file": of("Security", "text", "", "Revocation list for peer certificates."),
  "peer-skip-client-san-verification": of("Security", "boolean", false, "Skip SAN verification of peer client certificates."),
  "self-signed-cert-validity": of("Security", "uint", 1, "Validity period of generated certificates, in years."),
  "cipher-suites": of("Security", "list", [], "TLS cipher suites, by their Go names."),
  "cors": of("Security", "origins", [], "Origins whose web pages may use the HTTP APIs. '*' opens /v2/ and /v3/ to every page."),
  "host-whitelist": of("Security", "set", ["*"], "Host headers allowed on listeners without TLS."),
  "tls-min-version": of("Security", "text", "TLS1.2", "Minimum TLS version: TLS1.2 or TLS1.3."),
  "tls-max-version": of("Security", "text", "", "Maximum TLS version: TLS1.2, TLS1.3, or empty for the highest supported."),

  "auth-token": of("Authentication", "text", "simple", "Auth token type: 'simple', or 'jwt,' followed by options."),
  "bcrypt-cost": of("Authentication", "uint", 10, "bcrypt cost factor for password hashing, 4 to 31."),
  "root-password-file": of("Authentication", "text", "", "Create the user root with the password in this file and enable authentication before serving clients."),
  "auth-token-ttl": of("Authentication", "uint", 300, "Time in seconds after which an unused simple token expires, and the lifetime of a JWT without the option ttl. 0 means 300."),
  "auth-recheck-watches": of("Authentication", "boolean", true, "Stop an open watch if its user loses the permission or gets a new password. With false, gRPC, gateway and v2 watches continue, as in etcd."),
  "auth-token-sharing": of("Authentication", "boolean", false, "Keep a simple token that is in use valid on every member, and across restarts."),
  "grpc-gateway-cert-auth": of("Authentication", "boolean", false, "With --client-cert-auth, let the JSON gateway accept a client certificate's common name as the user."),

  "logger": of("Logging", "text", "zap", "Logger to use. Only 'zap' is supported."),
  "log-outputs": of("Logging", "set", ["default"], "'default', 'stderr', 'stdout', or files."),
  "log-level": of("Logging", "text", "info", "debug, info, warn, error, panic or fatal."),
  "log-format": of("Logging", "text", "json", "'json' or 'console'."),
  "enable-log-rotation": of("Logging", "boolean", false, "Enable log rotation. Requires a single file in --log-outputs."),
  "log-rotation-config-json": of("Logging", "text", '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}', "Log rotation settings as JSON: maxsize in MB, maxage in days, maxbackups in files."),
  "warning-unary-request-duration": of("Logging", "duration", 300, "Requests slower than this are logged."),
  "warning-apply-duration": of("Logging", "duration", 100, "Entries that take longer to apply are logged."),

  "enable-pprof": of("Monitoring and tracing", "boolean", false, "Serve /debug/pprof/ on client URLs."),
  "metrics": of("Monitoring and tracing", "text", "basic", "'extensive' adds gRPC latency histograms."),
  "listen-metrics-urls": of("Monitoring and tracing", "optionalUrls", [], "Additional URLs to listen on for /metrics and /health."),
  "enable-distributed-tracing": of("Monitoring and tracing", "boolean", false, "Send OpenTelemetry traces."),
  "distributed-tracing-address": of("Monitoring and tracing", "text", "localhost:4317", "Address of the trace collector."),
  "distributed-tracing-service-name": of("Monitoring and tracing", "text", "etcd", "Service name in traces."),
  "distributed-tracing-instance-id": of("Monitoring and tracing", "text", "", "Service instance ID in traces."),
  "distributed-tracing-sampling-rate": of("Monitoring and tracing", "int", 0, "Number of requests to trace per million."),

  "corrupt-check-time": of("Features and tuning", "duration", 0, "Interval at which the leader compares the members' keys, and raises CORRUPT for one that differs. With 0, each member only checks itself, hourly."),
  "compact-hash-check-time": of("Features and tuning", "duration", MINUTE_MS, "Interval between compaction hash checks."),
  "compaction-batch-limit": of("Features and tuning", "int", 0, "Maximum number of revisions in a compaction batch; 0 means 1000."),
  "compaction-sleep-interval": of("Features and tuning", "duration", 0, "Delay between compaction batches; 0 means 10ms."),
  "watch-progress-notify-interval": of("Features and tuning", "duration", 0, "Interval between watch progress notifications; 0 means 10m."),
  "downgrade-check-time": of("Features and tuning", "duration", 5 * SECOND_MS, "Interval between downgrade status checks."),
  "bootstrap-defrag-threshold-megabytes": of("Features and tuning", "uint", 0, "Defragment at startup if at least this many megabytes can be freed; 0 disables it."),
  "nice": of("Features and tuning", "int", DEFAULT_NICENESS, "Process niceness, if permitted: -20 (highest priority) to 19; 0 leaves it unchanged."),
  "io-threads": of("Features and tuning", "uint", 0, "Threads for the TCP and TLS of gRPC clients (Linux); they help with hundreds of busy connections and idle cores, but slow a lone client."),
  "max-learners": of("Features and tuning", "int", 1, "Maximum number of learners in the cluster."),

  "force-new-cluster": of("Unsafe", "boolean", false, "Force a new one-member cluster from the existing data."),
  "in-memory": of("Unsafe", "boolean", false, "Use no data directory: all data is lost when the member stops."),
  "unsafe-no-fsync": of("Unsafe", "boolean", false, "Disable fsync. A power failure can cause data loss."),

  "config-file": of("Configuration", "text", "", "Path to a YAML configuration file. If set, only Kvorum's own flags and variables also apply."),
  "version": of("Configuration", "boolean", false, "Print the version and exit."),
};

export type FlagName = keyof typeof table;

/** Settings available only in the configuration file, with no flag or environment variable. */
export interface FileOnlySettings {
  /** client-transport-security, allowed-cn. */
  readonly "client-cert-allowed-cn": readonly string[];
  /** client-transport-security, skip-client-san-verification. */
  readonly "client-skip-client-san-verification": boolean;
}

const initialFileOnly: FileOnlySettings = {
  "client-cert-allowed-cn": [],
  "client-skip-client-san-verification": false,
};

/** The name of a flag or of a file-only setting. */
export type SettingName = FlagName | keyof FileOnlySettings;

/** The values of all flags, keyed by flag name, and of the file-only settings. */
export type Settings = FileOnlySettings & {
  readonly [N in FlagName]: (typeof table)[N] extends FlagSpec<infer K> ? KindValues[K] : never;
};

export const serverFlags: { readonly [N in FlagName]: FlagSpec } = table as never;

export const flagNames: readonly FlagName[] = Object.keys(table) as FlagName[];

export function kindOfSetting(name: SettingName): FlagKind {
  if (name === "client-cert-allowed-cn") return "list";
  return name === "client-skip-client-san-verification" ? "boolean" : serverFlags[name].kind;
}

export function isFlagName(name: string): name is FlagName {
  return Object.hasOwn(table, name);
}

/** Returns a flag's environment variable, such as `ETCD_DATA_DIR` for `data-dir`. */
export function environmentName(flag: string): string {
  return `ETCD_${flag.toUpperCase().replaceAll("-", "_")}`;
}

export function initialSettings(): Settings {
  const settings: { [name: string]: unknown } = { ...initialFileOnly };
  for (const name of flagNames) settings[name] = table[name].initial;
  return settings as unknown as Settings;
}

/** Flags whose values are secret and are never logged. */
export const secretFlags: ReadonlySet<string> = new Set<FlagName>([
  "discovery-password",
  "discovery-user",
]);
