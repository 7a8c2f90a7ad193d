/**
 * etcd's validation of the settings before startup, in the same order and with the same messages.
 * docs/spec/etcd-command.md 6.3.
 *
 * The first failing check determines the error. Warnings are interleaved with the checks, so they
 * are passed to a sink as they arise.
 */

import { messageOf, quoteText } from "@kvorum/base";
import { gateRejection, resolveGates } from "./feature-gates.ts";
import { DEFAULT_NAME, type Settings } from "./flags.ts";
import { formatDurationMs } from "./go-values.ts";
import { parseInitialCluster } from "./initial-cluster.ts";
import { bindRejection, emptyHostRejection, joinUrls, splitHostPort } from "./server-url.ts";

export type WarningSink = (message: string, fields: { readonly [name: string]: string }) => void;

/**
 * The error for a missing --advertise-client-urls. This error is also logged on a separate line.
 */
export const ADVERTISE_REQUIRED =
  "--advertise-client-urls is required when --listen-client-urls is set explicitly";

const MAX_IO_THREADS = 16;
const MAX_ELECTION_MS = 50_000;
const MAX_SAMPLES_PER_MILLION = 1_000_000;

export interface Checked {
  readonly settings: Settings;
  /**
   * Whether the default of --advertise-client-urls was dropped because only the listen URLs were
   * set.
   */
  readonly advertiseDropped: boolean;
}

/** Returns the reason for rejecting the settings, or null if they are valid. */
export function checkSettings(checked: Checked, warn: WarningSink): string | null {
  const { settings } = checked;
  // A proxy does not advertise itself.
  const isAdvertiseMissing = checked.advertiseDropped && settings.proxy === "off";
  return (
    checkListeners(settings, warn) ??
    checkAdvertised(checked) ??
    checkPeerDialUrls(settings) ??
    checkBootstrapChoice(settings) ??
    checkTicks(settings) ??
    (isAdvertiseMissing ? ADVERTISE_REQUIRED : null) ??
    checkFeatures(settings, warn) ??
    checkTls(settings, warn) ??
    checkInMemory(settings, warn)
  );
}

function checkInMemory(settings: Settings, warn: WarningSink): string | null {
  if (!settings["in-memory"]) return null;
  const conflicts = {
    "memory-mlock": settings["memory-mlock"],
    "force-new-cluster": settings["force-new-cluster"],
    proxy: settings.proxy !== "off",
    // Reject these flags now. Bootstrap would reject them only after the member has registered with
    // the discovery service.
    discovery: settings.discovery !== "",
    "discovery-token": settings["discovery-token"] !== "",
  };
  for (const [flag, isSet] of Object.entries(conflicts)) {
    if (isSet) return `--in-memory cannot be combined with --${flag}`;
  }
  // Only warn, because container images and service units set the directory in the environment.
  for (const flag of ["data-dir", "wal-dir"] as const) {
    if (settings[flag] !== "") warn(`--${flag} is ignored because of --in-memory`, {});
  }
  return null;
}

function checkListeners(settings: Settings, warn: WarningSink): string | null {
  const rejection =
    bindRejection(settings["listen-peer-urls"]) ??
    bindRejection(settings["listen-client-urls"]) ??
    bindRejection(settings["listen-client-http-urls"]);
  if (rejection !== null) return rejection;
  if (settings["listen-client-http-urls"].length === 0) {
    warn(
      "Running http and grpc server on single port. This is not recommended for production.",
      {},
    );
  }
  return bindRejection(settings["listen-metrics-urls"]);
}

function checkPeerDialUrls(settings: Settings): string | null {
  try {
    parseInitialCluster(settings["peer-dial-urls"]);
    return null;
  } catch (error) {
    return `--peer-dial-urls must be name=url,name=url (${messageOf(error)})`;
  }
}

function checkAdvertised({ settings, advertiseDropped }: Checked): string | null {
  const peerUrls = settings["initial-advertise-peer-urls"];
  const peerRejection = emptyHostRejection(peerUrls);
  if (peerRejection !== null) {
    return `--initial-advertise-peer-urls ${quoteText(joinUrls(peerUrls))} must be "host:port" (${peerRejection})`;
  }
  const clientUrls = settings["advertise-client-urls"];
  const clientRejection = advertiseDropped ? null : emptyHostRejection(clientUrls);
  if (clientRejection !== null) {
    return (
      `--advertise-client-urls ${quoteText(joinUrls(clientUrls))} must be in the format "host:port", ` +
      `"unix:/path/to/socket" or "unixs:/path/to/socket" (${clientRejection})`
    );
  }
  return null;
}

function checkBootstrapChoice(settings: Settings): string | null {
  const state: string = settings["initial-cluster-state"];
  if (state !== "new" && state !== "existing") return `unexpected clusterState ${quoteText(state)}`;
  const endpoints = settings["discovery-endpoints"];
  const choices =
    Number(settings["initial-cluster"] !== "") +
    Number(settings["discovery-srv"] !== "") +
    Number(endpoints.length > 0) +
    Number(settings.discovery !== "");
  if (choices > 1) {
    return (
      "multiple discovery or bootstrap flags are set. " +
      'Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"'
    );
  }
  if ((settings["discovery-token"] !== "") !== endpoints.length > 0) {
    return "both --discovery-token and --discovery-endpoints must be set";
  }
  return endpoints.includes("") ? "--discovery-endpoints must not contain empty endpoints" : null;
}

function checkTicks(settings: Settings): string | null {
  const heartbeat = settings["heartbeat-interval"];
  const election = settings["election-timeout"];
  if (heartbeat === 0) return "--heartbeat-interval must be >0 (set to 0ms)";
  if (election === 0) return "--election-timeout must be >0 (set to 0ms)";
  if (5 * heartbeat > election) {
    return `--election-timeout[${election}ms] should be at least as 5 times as --heartbeat-interval[${heartbeat}ms]`;
  }
  return election > MAX_ELECTION_MS
    ? `--election-timeout[${election}ms] is too long, and should be set less than ${MAX_ELECTION_MS}ms`
    : null;
}

function checkFeatures(settings: Settings, warn: WarningSink): string | null {
  const mode = settings["auto-compaction-mode"];
  if (mode === "") {
    // etcd 3.5 starts with an empty mode, and then does not compact.
    if (/[1-9]/.test(settings["auto-compaction-retention"])) {
      warn("--auto-compaction-retention is ignored because --auto-compaction-mode is empty", {});
    }
  } else if (mode !== "periodic" && mode !== "revision") {
    return `unknown auto-compaction-mode ${quoteText(mode)}`;
  }
  if (settings["enable-distributed-tracing"]) {
    const rate = settings["distributed-tracing-sampling-rate"];
    const reason =
      rate < 0
        ? "tracing sampling rate must be positive"
        : rate > MAX_SAMPLES_PER_MILLION
          ? `tracing sampling rate must be less than ${MAX_SAMPLES_PER_MILLION}`
          : traceAddressFault(settings["distributed-tracing-address"]);
    if (reason !== null) return `distributed tracing configurition is not valid: (${reason})`;
  }
  if (settings["io-threads"] > MAX_IO_THREADS) {
    return `--io-threads must be at most ${MAX_IO_THREADS}`;
  }
  const gates = resolveGates(settings["feature-gates"]);
  if (gates.LeaseCheckpoint && !gates.LeaseCheckpointPersist) {
    warn(
      "Detected that checkpointing is enabled without persistence. Consider enabling feature gate LeaseCheckpointPersist",
      {},
    );
  }
  const rejection = gateRejection(gates);
  if (rejection !== null) return rejection;
  const hashCheck = settings["compact-hash-check-time"];
  return hashCheck <= 0
    ? `--compact-hash-check-time must be >0 (set to ${formatDurationMs(hashCheck)})`
    : null;
}

function traceAddressFault(address: string): string | null {
  const split = splitHostPort(address);
  const isUsable =
    split !== null &&
    split.hostname !== "" &&
    /^\d{1,5}$/.test(split.port) &&
    +split.port <= 65_535;
  return isUsable ? null : `tracing address must have the form "host:port": ${address}`;
}

function checkTls(settings: Settings, warn: WarningSink): string | null {
  if (settings.name === DEFAULT_NAME) {
    warn(
      "it isn't recommended to use default name, please set a value for --name. " +
        "Note that etcd might run into issue when multiple members have the same default name",
      { name: settings.name },
    );
  }
  const min = settings["tls-min-version"];
  const max = settings["tls-max-version"];
  for (const version of [min, max]) {
    if (version !== "" && version !== "TLS1.2" && version !== "TLS1.3") {
      return `unexpected TLS version ${quoteText(version)} (must be one of: TLS1.2, TLS1.3)`;
    }
  }
  if (min === "TLS1.3" && max === "TLS1.2") {
    return `min version (${min}) is greater than max version (${max})`;
  }
  return min === "TLS1.3" && settings["cipher-suites"].length > 0
    ? "cipher suites cannot be configured when only TLS1.3 is enabled"
    : null;
}
