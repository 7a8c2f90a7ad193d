/** Reports the security, audit and backup settings that should be the same on all members. */

import { type Extension, type ExtensionSettings, flagsOf } from "@kvorum/server/extension";
import { SETTINGS_CALL, type SettingsReport } from "../evidence/settings-call.ts";

/** The flags of other features that are compared. */
const FEATURE_FLAGS =
  /^(audit-|backup-(url$|age-recipient|s3-sse$|retention|keep-daily|\w+-interval)|plain-api-read-only$|limits-file$)/;

/** The report is a call for root, because the metrics and the peer port have other readers. */
export function settingsReport(features: readonly Extension[]): Extension {
  return {
    name: "settings",
    flags: {},
    isEnabled: () => true,
    load: async () => ({
      start: (host) => host.serveAdminCall(SETTINGS_CALL, () => reportOf(host.config, features)),
    }),
  };
}

/** Paths and addresses may differ between hosts, so it reports only whether they are set. */
function reportOf(
  config: ExtensionSettings["config"],
  features: readonly Extension[],
): SettingsReport {
  const presence = (path: unknown) => (path === "" ? "" : "set");
  const settings: Record<string, unknown> = {
    "cipher-suites": config.cipherSuites,
    "tls-min-version": config.tlsMinVersion,
    "tls-max-version": config.tlsMaxVersion,
    cors: config.corsOrigins,
    "auth-token": config.authToken.split(",").filter((part) => !/^(priv|pub)-key=/.test(part)),
    "auth-token-ttl": config.authTokenTtlSeconds,
    "auth-token-sharing": config.authTokenSharing,
    "auth-recheck-watches": config.authRecheckWatches,
    "bcrypt-cost": config.bcryptCost,
    "grpc-gateway-cert-auth": config.grpcGatewayCertAuth,
    "peer-cert-allowed-cn": config.peerTls.allowedCommonNames,
    "peer-cert-allowed-hostname": presence(config.peerTls.allowedHostnames.join()),
    "client-cert-allowed-hostname": presence(config.clientTls.allowedHostnames.join()),
    "peer-skip-client-san-verification": config.peerTls.skipClientSanVerification,
    "client-crl-file": presence(config.clientTls.crlFile),
    "peer-crl-file": presence(config.peerTls.crlFile),
  };
  for (const [prefix, tls] of Object.entries({ "": config.clientTls, "peer-": config.peerTls })) {
    settings[`${prefix}cert-file`] = presence(tls.certFile);
    settings[`${prefix}trusted-ca-file`] = presence(tls.trustedCaFile);
    settings[`${prefix}client-cert-auth`] = tls.clientCertAuth;
  }
  const given = config.extensionFlags ?? {};
  for (const [name, { initial }] of Object.entries(flagsOf(features))) {
    if (!FEATURE_FLAGS.test(name)) continue;
    const value = given[name] ?? initial;
    const main = { audit: "audit-log-path", backup: "backup-url" }[name.split("-")[0]!] ?? name;
    // One finding is enough for a feature that is off.
    if (name !== main && !given[main]) continue;
    if (/-(file|path)$/.test(name)) settings[name] = presence(value);
    else if (name === "backup-url") settings[name] = archiveOf(String(value));
    else if (!name.endsWith("-json")) {
      settings[name] = /interval|retention/.test(name) ? `${Number(value) / 1000}s` : value;
    }
  }
  const text = (value: unknown) => [value ?? []].flat().map(String).sort().join() || "not set";
  return {
    settings: Object.fromEntries(Object.entries(settings).map(([key, one]) => [key, text(one)])),
  };
}

function archiveOf(url: string): string {
  if (url === "") return "";
  return /^s3:/i.test(url) ? url.replace(/\/+$/, "") : "a directory";
}
