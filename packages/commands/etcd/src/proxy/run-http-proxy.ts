/** `etcd --proxy`: connects the HTTP proxy to the server's configuration, listeners and discovery. */

import type { IncomingMessage } from "node:http";
import { resolve } from "node:path";
import type { TlsPaths } from "@kvorum/net";
import { PeerRequestError } from "@kvorum/peer";
import { type RunningProxy, startHttpProxy } from "@kvorum/proxy/http";
import {
  accessDenial,
  BrowserGuard,
  openClientListeners,
  registerProcessMetrics,
  type ServerConfig,
} from "@kvorum/server";
import type { Logger } from "@kvorum/telemetry";
import { resolveSrv } from "@kvorum/transport";

/** @throws if the data directory, a certificate or a port cannot be used */
export function startProxy(config: ServerConfig, log: Logger): Promise<RunningProxy> {
  return startHttpProxy({
    log,
    dataDir: resolve(config.dataDir),
    // The configured mode is still "off" if the proxy was selected by the data directory or by the
    // discovery fallback.
    settings: { ...config.proxy, mode: config.proxy.mode === "readonly" ? "readonly" : "on" },
    tlsPaths: tlsPaths(config),
    initialPeerUrls: () => initialPeerUrls(config, log),
    listen: (maxConnections) => openClientListeners(config, log, { maxConnections }),
    isPeerRequestError: (error) => error instanceof PeerRequestError,
    denial: accessRules(config),
    registerProcessMetrics,
  });
}

/** Applies the proxy's own --host-whitelist and --cors. It cannot know whether auth is enabled. */
function accessRules(config: ServerConfig) {
  const browsers = new BrowserGuard(config);
  const isAuthEnabled = (): boolean => false;
  const { hostWhitelist } = config;
  const rules = { hostWhitelist, rejectsGatewayCertificates: false, isAuthEnabled };
  return ({ headers, socket, url = "" }: Pick<IncomingMessage, "headers" | "socket" | "url">) => {
    const isSecure = "encrypted" in socket;
    const header = (name: string) => headers[name]?.toString();
    const isProbe = /^\/(health|livez|readyz|version)(\?|$)/.test(url);
    return (
      accessDenial({ isSecure, host: headers.host ?? "", tlsCommonName: null }, url, rules) ??
      (isProbe ? null : browsers.denial({ isSecure, header }, isAuthEnabled))
    );
  };
}

/** Returns the client TLS files if they include a certificate, and otherwise the peer TLS files. */
function tlsPaths({ clientTls, peerTls }: ServerConfig): TlsPaths {
  const side = clientTls.certFile === "" ? peerTls : clientTls;
  return {
    certFile: side.clientCertFile || side.certFile,
    keyFile: side.clientKeyFile || side.keyFile,
    caFile: side.trustedCaFile || peerTls.trustedCaFile,
  };
}

/** The peer URLs from --initial-cluster, or from the configured discovery method. */
async function initialPeerUrls(config: ServerConfig, log: Logger): Promise<readonly string[]> {
  const { initialCluster, discovery } = config;
  if (initialCluster !== "") return urlsOf(initialCluster);
  if (discovery.url !== "") {
    const { clusterByUrl } = await import("../discovery/url-members.ts");
    return urlsOf(await clusterByUrl(config, log));
  }
  if (discovery.endpoints.length > 0) {
    throw new Error("a proxy supports only --discovery and --discovery-srv for discovery");
  }
  if (discovery.srvDomain === "") return [];
  const { peerUrlsByDns } = await import("../discovery/dns-members.ts");
  return await peerUrlsByDns(discovery, resolveSrv);
}

/** Extracts the URLs from `name=url,name=url`. */
function urlsOf(initialCluster: string): readonly string[] {
  return initialCluster
    .split(",")
    .filter((pair) => pair !== "")
    .map((pair) => pair.slice(pair.indexOf("=") + 1));
}
