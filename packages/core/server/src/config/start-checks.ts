/**
 * Checks that etcd runs during startup, after it has verified the flags (docs/spec/etcd-command.md
 * 6.4). They depend only on the settings. The data directory, ports and certificates are checked by
 * the code that opens them.
 */

import { quoteText, ValueError } from "@kvorum/base";
import type { Logger } from "@kvorum/telemetry";
import { isCipherSuite } from "./cipher-suites.ts";
import type { IneffectiveSetting, Notice } from "./draft.ts";
import { parseDurationMs } from "./go-values.ts";
import { bootstrapRejection, parseInitialCluster, type ResolveHost } from "./initial-cluster.ts";
import type { ServerConfig } from "./server-config.ts";
import { isSecureUrl, type ServerUrl } from "./server-url.ts";

/** Returns the reason why the listeners cannot be set up, or null. */
export function listenersRejection(config: ServerConfig): string | null {
  const unknownSuite = config.cipherSuites.find((suite) => !isCipherSuite(suite));
  if (unknownSuite !== undefined) return `unexpected TLS cipher suite ${quoteText(unknownSuite)}`;
  const { clientTls, peerTls } = config;
  if (peerTls.certFile === "" && peerTls.keyFile === "" && !peerTls.autoTls) {
    const secure = config.listenPeerUrls.find(isSecureUrl);
    if (secure !== undefined) {
      return `cannot listen on TLS for ${secure.host}: KeyFile and CertFile are not presented`;
    }
  }
  if ((clientTls.autoTls || peerTls.autoTls) && config.selfSignedCertValidityYears === 0) {
    return "selfSignedCertValidity is invalid,it should be greater than 0";
  }
  const noClientTls = clientTls.certFile === "" && clientTls.keyFile === "" && !clientTls.autoTls;
  for (const url of [...config.listenClientUrls, ...config.listenClientHttpUrls]) {
    if (noClientTls && isSecureUrl(url)) {
      return `TLS key/cert (--cert-file, --key-file) must be provided for client url ${url.text} with HTTPS scheme`;
    }
  }
  const both = config.listenClientHttpUrls.find((url) =>
    config.listenClientUrls.some((other) => other.host === url.host && other.path === url.path),
  );
  if (both !== undefined) {
    return `cannot bind both --listen-client-urls and --listen-client-http-urls on the same url ${both.text}`;
  }
  return noClientTls && config.listenMetricsUrls.some(isSecureUrl)
    ? "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url"
    : null;
}

/** Returns warnings about TLS settings that are ignored for plaintext URLs. */
export function ignoredTlsWarnings(config: ServerConfig): readonly (readonly [string, string])[] {
  const warnings: (readonly [string, string])[] = [];
  const sides: readonly (readonly [readonly ServerUrl[], ServerConfig["clientTls"], string])[] = [
    [config.listenPeerUrls, config.peerTls, "--peer-client-cert-auth"],
    [config.listenClientUrls, config.clientTls, "--client-cert-auth"],
  ];
  for (const [urls, tls, authFlag] of sides) {
    for (const url of urls) {
      if (isSecureUrl(url)) continue;
      if (tls.certFile !== "" || tls.keyFile !== "" || tls.autoTls) {
        warnings.push([
          "scheme is http or unix while key and cert files are present; ignoring key and cert files",
          url.text,
        ]);
      }
      if (tls.clientCertAuth) {
        warnings.push([
          `scheme is http or unix while ${authFlag} is enabled; ignoring client cert auth for this URL`,
          url.text,
        ]);
      }
    }
  }
  return warnings;
}

/** Returns warnings about valid values that do not have the effect that they suggest. */
export function unusedValueWarnings(config: ServerConfig, hasTokenTtl: boolean): string[] {
  const [type, ...options] = config.authToken.split(",");
  const names = options.map((option) => option.split("=")[0]!).filter((name) => name !== "");
  const known = type === "jwt" ? ["sign-method", "pub-key", "priv-key", "ttl"] : [];
  const warnings = names
    .filter((name) => !known.includes(name))
    .map((name) => `the option ${quoteText(name)} of --auth-token has no effect`);
  if (hasTokenTtl && type === "jwt" && names.includes("ttl")) {
    warnings.push("--auth-token-ttl has no effect, because --auth-token has the option ttl");
  }
  if (
    config.autoCompactionMode === "revision" &&
    /[1-9].*[hms]/.test(config.autoCompactionRetention)
  ) {
    warnings.push(
      "--auto-compaction-retention is a duration, which --auto-compaction-mode=revision reads as one revision per nanosecond; use a number, or the mode periodic",
    );
  }
  return warnings;
}

/** Returns the certificate checks of each side that has no TLS listener to apply them. */
export function unusableCertificateChecks(config: ServerConfig): IneffectiveSetting[] {
  const unusable = (urls: readonly ServerUrl[], flag: string, settings: readonly string[]) =>
    (urls.some(isSecureUrl) ? [] : settings).map((setting) => ({
      setting,
      value: { parsed: null },
      isUnusable: true,
      problem: `${setting} has no effect without an https URL in --${flag}: remove it, or use https`,
    }));
  const consulUrls = (config.extensionFlags?.["listen-consul-urls"] ?? []) as readonly ServerUrl[];
  const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls, listenPeerUrls } = config;
  const clientUrls = [listenClientUrls, listenClientHttpUrls, listenMetricsUrls, consulUrls].flat();
  const checks = (side: string) =>
    ["crl-file", "cert-allowed-cn", "cert-allowed-hostname"].map((name) => `${side}-${name}`);
  // A proxy has no peer listener.
  const peerChecks =
    config.proxy.mode === "off" ? ["peer-client-cert-auth", ...checks("peer")] : [];
  return [
    ...unusable(clientUrls, "listen-client-urls", ["client-cert-auth", ...checks("client")]),
    ...unusable(listenPeerUrls, "listen-peer-urls", peerChecks),
  ];
}

/** The parsed value of --auto-compaction-retention. Null stands for no auto-compaction. */
export type CompactionRetention =
  | { readonly mode: "periodic"; readonly periodMs: number }
  | { readonly mode: "revision"; readonly revisionsCount: number };

const HOUR_MS = 3_600_000;

/** @throws ValueError with the startup error message */
export function parseCompactionRetention(
  mode: "periodic" | "revision",
  text: string,
): CompactionRetention | null {
  if (text === "") return null;
  let periodMs: number;
  let revisionsCount: number;
  if (/^\+?[0-9]{1,18}$/.test(text)) {
    revisionsCount = Number(text);
    periodMs = revisionsCount * HOUR_MS;
  } else {
    try {
      periodMs = parseDurationMs(text);
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      throw new ValueError(`error parsing CompactionRetention: ${error.message}`);
    }
    // As in etcd, a duration in revision mode is read as its number of nanoseconds.
    revisionsCount = Math.round(periodMs * 1e6);
  }
  if (mode === "periodic") return periodMs > 0 ? { mode, periodMs } : null;
  return revisionsCount > 0 ? { mode, revisionsCount } : null;
}

/** An error that aborts startup before anything is opened. */
export interface StartRejection {
  readonly rejection: string;
  /** The messages that etcd logs before the fatal error. */
  readonly before: readonly Notice[];
}

/**
 * Checks the settings in the same order as etcd. Returns the first error that prevents startup, or
 * null.
 */
export function startRejection(config: ServerConfig): StartRejection | null {
  const rejection = listenersRejection(config) ?? retentionRejection(config);
  return rejection === null ? tokenRejection(config.authToken) : { rejection, before: [] };
}

function retentionRejection(config: ServerConfig): string | null {
  try {
    parseCompactionRetention(config.autoCompactionMode, config.autoCompactionRetention);
    return null;
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    return error.message;
  }
}

const INVALID_OPTIONS = "auth: invalid auth options";

/** Returns the reason why the token provider cannot be created, or null. */
function tokenRejection(authToken: string): StartRejection | null {
  const [type, ...optionTexts] = authToken.split(",");
  if (type === "" || type === "simple") return null;
  if (type !== "jwt") {
    const fields = { type: type!, error: INVALID_OPTIONS };
    return noProvider(INVALID_OPTIONS, { level: "warn", message: "unknown token type", fields });
  }
  const options = new Map(
    optionTexts.map((text): [string, string] => {
      const equals = text.indexOf("=");
      return equals < 0 ? [text, ""] : [text.slice(0, equals), text.slice(equals + 1)];
    }),
  );
  if (!/^(RS|PS|ES|HS)(256|384|512)$|^EdDSA$/.test(options.get("sign-method") ?? "")) {
    const fields = { error: "auth: invalid auth signature method" };
    return noProvider(INVALID_OPTIONS, {
      level: "error",
      message: "problem loading JWT options",
      fields,
    });
  }
  return (options.get("pub-key") ?? "") === "" && (options.get("priv-key") ?? "") === ""
    ? noProvider("auth: missing key data")
    : null;
}

function noProvider(rejection: string, ...before: readonly Notice[]): StartRejection {
  const last: Notice = {
    level: "warn",
    message: "failed to create token provider",
    fields: { error: rejection },
  };
  return { rejection, before: [...before, last] };
}

/**
 * Whether the settings allow a member without data to bootstrap or join. If not, logs the same
 * messages as etcd. Call this only if there is no write-ahead log yet, because the bootstrap flags
 * are ignored once a log exists. Checks that query the other members are in cluster/bootstrap.ts.
 */
export async function checkFreshStart(
  config: Pick<
    ServerConfig,
    "name" | "initialAdvertisePeerUrls" | "initialCluster" | "initialClusterState"
  >,
  log: Logger,
  resolveHost: ResolveHost,
): Promise<boolean> {
  let cluster: ReturnType<typeof parseInitialCluster>;
  try {
    cluster = parseInitialCluster(config.initialCluster);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    log.fatal("failed to bootstrap the member", {
      error: `error setting up initial cluster: ${error.message}`,
    });
    return false;
  }
  const { name, initialClusterState: state, initialAdvertisePeerUrls: peerUrls } = config;
  const rejection = await bootstrapRejection({ name, state, peerUrls, cluster }, resolveHost);
  if (rejection === null) return true;
  logBootstrapRejection(log, rejection);
  return false;
}

/** Logs the final lines of a failed bootstrap. */
export function logBootstrapRejection(log: Logger, rejection: string): void {
  log.error("bootstrap failed", { error: rejection });
  log.fatal("failed to bootstrap the member", { error: rejection });
}
