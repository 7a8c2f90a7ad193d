/**
 * In Consul, the agent on the client's host runs the client's checks, so `localhost` means that
 * host. Here any member may run them, so such a target is replaced with the host's address.
 */

import { formatAddress, parseAddress } from "@kvorum/catalog";
import type { CheckRegistration } from "./check-registration.ts";

export function isLoopback(host: string): boolean {
  return /^(?:(?:.+\.)?localhost\.?|127(?:\.\d+){3}|0\.0\.0\.0|\[?::1?]?)$/i.test(host);
}

/** The request keeps its Host header and its TLS server name. An invalid target is left unchanged. */
export function withLocalTarget(check: CheckRegistration, host: string): CheckRegistration {
  // Clients on one host can have different loopback addresses, and may probe each other's.
  const isReplaced = (target: string): boolean =>
    isLoopback(target) && !(isLoopback(host) && /^127\.(?!0\.0\.1$)/.test(target));
  if (check.type === "tcp" || check.type === "grpc") {
    const target = parseAddress(check.address ?? "");
    if (target === null || !isReplaced(target.host)) return check;
    const address = formatAddress({ host, port: target.port });
    if (check.type === "tcp") return { ...check, address };
    return { ...check, address, tlsServerName: check.tlsServerName || target.host };
  }
  if (check.type !== "http" || !URL.canParse(check.url)) return check;
  const url = new URL(check.url);
  const { host: Host, hostname } = url;
  if (!isReplaced(hostname)) return check;
  url.hostname = host.includes(":") ? `[${host}]` : host;
  const hasHost = Object.keys(check.headers ?? {}).some((name) => name.toLowerCase() === "host");
  return {
    ...check,
    url: url.href,
    headers: hasHost ? check.headers! : { ...check.headers, Host },
    tlsServerName: check.tlsServerName || hostname.replace(/^\[|]$/g, ""),
  };
}
