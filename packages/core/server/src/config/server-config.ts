/**
 * A member's startup configuration. Settings are organized by meaning rather than by flag, names
 * carry units, and zeros that mean "use the default" are resolved. docs/spec/etcd-command.md 2.
 *
 * This is the only place that maps flag names to property names. Strings whose validation needs the
 * network or the disk (initial cluster, token options, retention) are kept verbatim and validated
 * in start-checks.ts.
 */

import { type FeatureGates, resolveGates } from "./feature-gates.ts";
import { DEFAULT_NAME, initialSettings, type Settings } from "./flags.ts";
import { type ServerUrl, splitHostPort } from "./server-url.ts";

export interface TlsFiles {
  readonly certFile: string;
  readonly keyFile: string;
  readonly clientCertFile: string;
  readonly clientKeyFile: string;
  readonly trustedCaFile: string;
  readonly crlFile: string;
  readonly clientCertAuth: boolean;
  readonly autoTls: boolean;
  readonly allowedCommonNames: readonly string[];
  readonly allowedHostnames: readonly string[];
  readonly skipClientSanVerification: boolean;
}

export interface DiscoverySettings {
  readonly token: string;
  readonly endpoints: readonly string[];
  readonly dialTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  readonly insecureTransport: boolean;
  readonly insecureSkipTlsVerify: boolean;
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
  /** `name` or `name:password` */
  readonly user: string;
  readonly password: string;
  readonly srvDomain: string;
  readonly srvName: string;
  /** The URL of a discovery token in another cluster's v2 API, or empty. */
  readonly url: string;
  /** The HTTP proxy for reaching `url`, or empty. */
  readonly httpProxy: string;
  /** What a member does if the cluster is already full. */
  readonly fallback: "exit" | "proxy";
}

/** Settings of proxy mode. Times are in milliseconds, and 0 means no limit. */
export interface ProxySettings {
  readonly mode: "off" | "readonly" | "on";
  readonly failureWaitMs: number;
  readonly refreshIntervalMs: number;
  readonly dialTimeoutMs: number;
  readonly writeTimeoutMs: number;
  readonly readTimeoutMs: number;
}

export interface TracingSettings {
  /** The collector's address. */
  readonly address: { readonly hostname: string; readonly port: string };
  readonly serviceName: string;
  /** Empty if not set. */
  readonly instanceId: string;
  /** The sampling rate for calls that are not already traced by the caller. */
  readonly samplesPerMillion: number;
}

export interface ServerConfig {
  readonly name: string;
  /** The data directory. Never empty; defaults to `<name>.etcd`. */
  readonly dataDir: string;
  /** The WAL directory. If empty, the WAL is inside the data directory. */
  readonly walDir: string;
  readonly snapshotCount: number;
  readonly snapshotCatchupEntries: number;
  readonly catchUpLogBytes: number;
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  /** The number of heartbeat intervals per election timeout. */
  readonly electionTicks: number;
  readonly initialElectionTickAdvance: boolean;
  readonly listenPeerUrls: readonly ServerUrl[];
  readonly listenClientUrls: readonly ServerUrl[];
  /**
   * Listen URLs for HTTP clients. If this list is not empty, `listenClientUrls` serve only gRPC.
   */
  readonly listenClientHttpUrls: readonly ServerUrl[];
  readonly listenMetricsUrls: readonly ServerUrl[];
  /** The number of snapshot files to keep. 0 keeps all of them. */
  readonly maxSnapshots: number;
  /** The number of WAL files to keep. 0 keeps all of them. */
  readonly maxWals: number;
  /**
   * The flag's raw value, which may be 0 or negative. The enforced limit is effectiveQuotaBytes.
   */
  readonly quotaBackendBytes: number;
  /** 0 means no quota. */
  readonly effectiveQuotaBytes: number;
  readonly backendBatchIntervalMs: number;
  /** True unless --backend-batch-interval is set. */
  readonly defersSmallCommits: boolean;
  readonly backendBatchLimit: number;
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  readonly maxConcurrentStreams: number;
  readonly grpcKeepaliveMinTimeMs: number;
  readonly grpcKeepaliveIntervalMs: number;
  readonly grpcKeepaliveTimeoutMs: number;
  /** The number of I/O threads, or 0 for none. */
  readonly ioThreads: number;
  readonly socketReusePort: boolean;
  readonly socketReuseAddress: boolean;
  readonly enableGrpcGateway: boolean;
  readonly enableV2: boolean;
  /** Whether --v2-deprecation was set to `write-only` or a later stage. */
  readonly forbidsV2Writes: boolean;
  /**
   * Whether --enable-v2=true was set explicitly. If so, v3 authentication does not protect the v2
   * keys.
   */
  readonly isV2Explicit: boolean;
  readonly raftReadTimeoutMs: number;
  readonly raftWriteTimeoutMs: number;
  readonly featureGates: FeatureGates;

  readonly initialAdvertisePeerUrls: readonly ServerUrl[];
  /** `name=url,...`; parse with parseInitialCluster. */
  readonly initialCluster: string;
  readonly initialClusterState: "new" | "existing";
  readonly initialClusterToken: string;
  readonly advertiseClientUrls: readonly ServerUrl[];
  readonly discovery: DiscoverySettings;
  readonly proxy: ProxySettings;
  readonly strictReconfigCheck: boolean;
  readonly preVote: boolean;
  readonly fastFailover: boolean;
  readonly redirectWhenIsolated: boolean;
  readonly autoCompactionMode: "periodic" | "revision";
  /** The flag's raw value. Parse it with parseCompactionRetention. */
  readonly autoCompactionRetention: string;

  readonly clientTls: TlsFiles;
  readonly peerTls: TlsFiles;
  readonly selfSignedCertValidityYears: number;
  readonly cipherSuites: readonly string[];
  readonly tlsMinVersion: "TLS1.2" | "TLS1.3";
  /** The maximum TLS version. Null selects the highest supported version. */
  readonly tlsMaxVersion: "TLS1.2" | "TLS1.3" | null;
  /** Origins, or `*`. */
  readonly corsOrigins: readonly string[];
  readonly hostWhitelist: readonly string[];

  readonly authToken: string;
  /** 4 to 31. */
  readonly bcryptCost: number;
  /** Empty if authentication is not enabled at startup. */
  readonly rootPasswordFile: string;
  /** Overrides of the stored peer URLs, in the format of `initialCluster`. */
  readonly peerDialUrls?: string;
  readonly authTokenTtlSeconds: number;
  readonly authTokenSharing: boolean;
  readonly authRecheckWatches: boolean;
  readonly grpcGatewayCertAuth: boolean;

  readonly logLevel: string;
  readonly enablePprof: boolean;
  /** --metrics=extensive. */
  readonly extensiveMetrics: boolean;
  readonly warningUnaryRequestDurationMs: number;
  readonly warningApplyDurationMs: number;
  /** Null if tracing is disabled. */
  readonly tracing: TracingSettings | null;
  /** The values of the extension flags that were set, by name. */
  readonly extensionFlags?: { readonly [name: string]: unknown };
  /** The nice(1) value, applied if the OS permits. 0 leaves the priority unchanged. */
  readonly niceness: number;

  readonly corruptCheckTimeMs: number;
  readonly compactHashCheckTimeMs: number;
  readonly compactionBatchLimit: number;
  readonly compactionSleepIntervalMs: number;
  readonly watchProgressNotifyIntervalMs: number;
  readonly downgradeCheckTimeMs: number;
  readonly bootstrapDefragThresholdMegabytes: number;
  readonly maxLearners: number;
  readonly forceNewCluster: boolean;
  readonly inMemory: boolean;
  readonly unsafeNoFsync: boolean;
  readonly memoryMlock: boolean;
}

const DEFAULT_QUOTA_BYTES = 2 * 1024 * 1024 * 1024;
const MIN_RAFT_TIMEOUT_MS = 5000;
const DEFAULT_BCRYPT_COST = 10;
const MIN_PROGRESS_INTERVAL_MS = 100;

function orDefault(value: number, initial: number): number {
  return value === 0 ? initial : value;
}

/**
 * @param settings - must have passed checkSettings.
 * @param isSet - whether the user set a flag, as opposed to leaving its default.
 */
export function toServerConfig(
  settings: Settings,
  isSet: (flag: string) => boolean = () => false,
): ServerConfig {
  const quota = settings["quota-backend-bytes"];
  const progress = settings["watch-progress-notify-interval"];
  const bcryptCost = settings["bcrypt-cost"];
  return {
    name: settings.name,
    dataDir: settings["data-dir"] === "" ? defaultDataDir(settings.name) : settings["data-dir"],
    walDir: settings["wal-dir"],
    snapshotCount: orDefault(settings["snapshot-count"], 10_000),
    snapshotCatchupEntries: orDefault(settings["snapshot-catchup-entries"], 5000),
    catchUpLogBytes: settings["catch-up-log-bytes"],
    heartbeatIntervalMs: settings["heartbeat-interval"],
    electionTimeoutMs: settings["election-timeout"],
    electionTicks: Math.floor(settings["election-timeout"] / settings["heartbeat-interval"]),
    initialElectionTickAdvance: settings["initial-election-tick-advance"],
    listenPeerUrls: settings["listen-peer-urls"],
    listenClientUrls: settings["listen-client-urls"],
    listenClientHttpUrls: settings["listen-client-http-urls"],
    listenMetricsUrls: settings["listen-metrics-urls"],
    maxSnapshots: settings["max-snapshots"],
    maxWals: settings["max-wals"],
    quotaBackendBytes: quota,
    effectiveQuotaBytes: quota === 0 ? DEFAULT_QUOTA_BYTES : Math.max(quota, 0),
    backendBatchIntervalMs: orDefault(settings["backend-batch-interval"], 100),
    defersSmallCommits: settings["backend-batch-interval"] === 0,
    backendBatchLimit: orDefault(settings["backend-batch-limit"], 10_000),
    maxTxnOps: settings["max-txn-ops"],
    maxRequestBytes: settings["max-request-bytes"],
    maxConcurrentStreams: settings["max-concurrent-streams"],
    grpcKeepaliveMinTimeMs: settings["grpc-keepalive-min-time"],
    grpcKeepaliveIntervalMs: settings["grpc-keepalive-interval"],
    grpcKeepaliveTimeoutMs: settings["grpc-keepalive-timeout"],
    ioThreads: settings["io-threads"],
    socketReusePort: settings["socket-reuse-port"],
    socketReuseAddress: settings["socket-reuse-address"],
    enableGrpcGateway: settings["enable-grpc-gateway"],
    enableV2: settings["enable-v2"],
    forbidsV2Writes: settings["v2-deprecation"].some((stage) => stage !== "not-yet"),
    isV2Explicit: settings["enable-v2"] && isSet("enable-v2"),
    raftReadTimeoutMs: Math.max(settings["raft-read-timeout"], MIN_RAFT_TIMEOUT_MS),
    raftWriteTimeoutMs: Math.max(settings["raft-write-timeout"], MIN_RAFT_TIMEOUT_MS),
    featureGates: resolveGates(settings["feature-gates"]),
    initialAdvertisePeerUrls: settings["initial-advertise-peer-urls"],
    peerDialUrls: settings["peer-dial-urls"],
    initialCluster: settings["initial-cluster"],
    initialClusterState: settings["initial-cluster-state"],
    initialClusterToken: settings["initial-cluster-token"],
    advertiseClientUrls: settings["advertise-client-urls"],
    discovery: {
      token: settings["discovery-token"],
      endpoints: settings["discovery-endpoints"],
      dialTimeoutMs: settings["discovery-dial-timeout"],
      requestTimeoutMs: settings["discovery-request-timeout"],
      keepaliveTimeMs: settings["discovery-keepalive-time"],
      keepaliveTimeoutMs: settings["discovery-keepalive-timeout"],
      insecureTransport: settings["discovery-insecure-transport"],
      insecureSkipTlsVerify: settings["discovery-insecure-skip-tls-verify"],
      certFile: settings["discovery-cert"],
      keyFile: settings["discovery-key"],
      caFile: settings["discovery-cacert"],
      user: settings["discovery-user"],
      password: settings["discovery-password"],
      srvDomain: settings["discovery-srv"],
      srvName: settings["discovery-srv-name"],
      url: settings.discovery,
      httpProxy: settings["discovery-proxy"],
      fallback: settings["discovery-fallback"],
    },
    proxy: {
      mode: settings.proxy,
      failureWaitMs: settings["proxy-failure-wait"],
      refreshIntervalMs: settings["proxy-refresh-interval"],
      dialTimeoutMs: settings["proxy-dial-timeout"],
      writeTimeoutMs: settings["proxy-write-timeout"],
      readTimeoutMs: settings["proxy-read-timeout"],
    },
    strictReconfigCheck: settings["strict-reconfig-check"],
    preVote: settings["pre-vote"],
    redirectWhenIsolated: settings["redirect-when-isolated"],
    fastFailover: settings["fast-failover"],
    autoCompactionMode: settings["auto-compaction-mode"] === "revision" ? "revision" : "periodic",
    autoCompactionRetention:
      settings["auto-compaction-mode"] === "" ? "0" : settings["auto-compaction-retention"],
    clientTls: {
      certFile: settings["cert-file"],
      keyFile: settings["key-file"],
      clientCertFile: settings["client-cert-file"],
      clientKeyFile: settings["client-key-file"],
      trustedCaFile: settings["trusted-ca-file"],
      crlFile: settings["client-crl-file"],
      clientCertAuth: settings["client-cert-auth"],
      autoTls: settings["auto-tls"],
      allowedCommonNames: settings["client-cert-allowed-cn"],
      allowedHostnames: settings["client-cert-allowed-hostname"],
      skipClientSanVerification: settings["client-skip-client-san-verification"],
    },
    peerTls: {
      certFile: settings["peer-cert-file"],
      keyFile: settings["peer-key-file"],
      clientCertFile: settings["peer-client-cert-file"],
      clientKeyFile: settings["peer-client-key-file"],
      trustedCaFile: settings["peer-trusted-ca-file"],
      crlFile: settings["peer-crl-file"],
      clientCertAuth: settings["peer-client-cert-auth"],
      autoTls: settings["peer-auto-tls"],
      allowedCommonNames: settings["peer-cert-allowed-cn"],
      allowedHostnames: settings["peer-cert-allowed-hostname"],
      skipClientSanVerification: settings["peer-skip-client-san-verification"],
    },
    selfSignedCertValidityYears: settings["self-signed-cert-validity"],
    cipherSuites: settings["cipher-suites"],
    tlsMinVersion: settings["tls-min-version"] === "TLS1.3" ? "TLS1.3" : "TLS1.2",
    tlsMaxVersion:
      settings["tls-max-version"] === ""
        ? null
        : settings["tls-max-version"] === "TLS1.2"
          ? "TLS1.2"
          : "TLS1.3",
    corsOrigins: settings.cors,
    hostWhitelist: settings["host-whitelist"],
    authToken: settings["auth-token"],
    bcryptCost: bcryptCost >= 4 && bcryptCost <= 31 ? bcryptCost : DEFAULT_BCRYPT_COST,
    rootPasswordFile: settings["root-password-file"],
    authTokenTtlSeconds: settings["auth-token-ttl"] || initialSettings()["auth-token-ttl"],
    authRecheckWatches: settings["auth-recheck-watches"],
    authTokenSharing: settings["auth-token-sharing"],
    grpcGatewayCertAuth: settings["grpc-gateway-cert-auth"],
    logLevel: settings["log-level"],
    enablePprof: settings["enable-pprof"] || settings["log-level"] === "debug",
    extensiveMetrics: settings.metrics === "extensive",
    warningUnaryRequestDurationMs: settings["warning-unary-request-duration"],
    warningApplyDurationMs: settings["warning-apply-duration"],
    tracing: settings["enable-distributed-tracing"] ? toTracingSettings(settings) : null,
    niceness: settings["nice"],
    corruptCheckTimeMs: settings["corrupt-check-time"],
    compactHashCheckTimeMs: settings["compact-hash-check-time"],
    compactionBatchLimit: orDefault(settings["compaction-batch-limit"], 1000),
    compactionSleepIntervalMs: orDefault(settings["compaction-sleep-interval"], 10),
    watchProgressNotifyIntervalMs:
      progress === 0 ? 600_000 : Math.max(progress, MIN_PROGRESS_INTERVAL_MS),
    downgradeCheckTimeMs: settings["downgrade-check-time"],
    bootstrapDefragThresholdMegabytes: settings["bootstrap-defrag-threshold-megabytes"],
    maxLearners: settings["max-learners"],
    forceNewCluster: settings["force-new-cluster"],
    inMemory: settings["in-memory"],
    unsafeNoFsync: settings["unsafe-no-fsync"],
    memoryMlock: settings["memory-mlock"],
  };
}

function toTracingSettings(settings: Settings): TracingSettings {
  return {
    address: splitHostPort(settings["distributed-tracing-address"])!,
    serviceName: settings["distributed-tracing-service-name"],
    instanceId: settings["distributed-tracing-instance-id"],
    samplesPerMillion: settings["distributed-tracing-sampling-rate"],
  };
}

export function defaultDataDir(name: string): string {
  return `${name}.etcd`;
}

/** Returns the initial cluster of a single member: its name paired with each of its peer URLs. */
export function initialClusterOf(name: string, peerUrls: readonly ServerUrl[]): string {
  const shown = name === "" ? DEFAULT_NAME : name;
  return peerUrls.map((url) => `${shown}=${url.text}`).join(",");
}
