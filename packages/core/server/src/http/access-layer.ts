/**
 * Steps applied to every request on a client listener before routing: the legacy path prefix, the
 * host whitelist, rejection of client certificates at the gateway, the browser guard and CORS.
 * docs/spec/http.md 2. These steps do not apply to metrics and peer listeners.
 */

import { gatewayCertificateUser } from "../auth/identity.ts";
import type { BrowserGuard, BrowserRequest, Rejection } from "./browser-guard.ts";
import type { HttpExchange } from "./exchange.ts";

export interface AccessRules {
  /** Allowed Host header values on plaintext connections. `*` or an empty list allows all. */
  readonly hostWhitelist: readonly string[];
  /** Allowed origins, as browsers send them. `*` allows all. */
  readonly corsOrigins: readonly string[];
  readonly browsers: BrowserGuard;
  /** True if v3 auth does not protect the v2 API. */
  readonly isV2Explicit: boolean;
  /** True if both --client-cert-auth and the gateway are enabled. */
  readonly rejectsGatewayCertificates: boolean;
  /** Exempts the requests whose certificate the gateway accepts as a user. Off by default. */
  readonly trustsGatewayCertificates?: boolean;
  readonly isAuthEnabled: () => boolean;
}

/**
 * Receives a request that is denied before it reaches an API, so that no interceptor sees it. The
 * response waits for the returned promise, which must resolve soon.
 */
export type DenialListener = (
  exchange: HttpExchange,
  rejection: Rejection,
) => Promise<unknown> | null;

const GATEWAY_PREFIX = "/v3/";
const OLD_GATEWAY_PREFIX = "/v3beta/";

/** The request properties that the access rules check. */
export interface Applicant {
  readonly isSecure: boolean;
  /** The Host header. */
  readonly host: string;
  /** The certificate's common name, if the gateway would ignore it. */
  readonly tlsCommonName: string | null;
}

/** Rewrites the legacy `/v3beta/` prefix to `/v3/`. */
export function currentPath(sentPath: string): string {
  return sentPath.startsWith(OLD_GATEWAY_PREFIX)
    ? GATEWAY_PREFIX + sentPath.slice(OLD_GATEWAY_PREFIX.length)
    : sentPath;
}

/**
 * Returns why a request is rejected, or null if it is allowed. `path` must come from `currentPath`.
 */
export function accessDenial(
  applicant: Applicant,
  path: string,
  rules: Omit<AccessRules, "browsers" | "corsOrigins" | "isV2Explicit">,
): Rejection | null {
  if (!applicant.isSecure) {
    const host = hostOf(applicant.host);
    return isHostAllowed(host, rules.hostWhitelist)
      ? null
      : { status: 421, text: unrecognizedHost(host) };
  }
  const isRejected =
    rules.rejectsGatewayCertificates &&
    path.startsWith(GATEWAY_PREFIX) &&
    applicant.tlsCommonName !== null &&
    rules.isAuthEnabled();
  return isRejected ? { status: 400, text: COMMON_NAME_IGNORED } : null;
}

/** Monitoring services may send a browser's User-Agent, and these routes reveal no key. */
const MONITORING_PATHS: ReadonlySet<string> = new Set(["/metrics", "/version"]);

/** Returns why a web page may not use one of etcd's routes, or null. */
export function browserDenial(
  request: BrowserRequest,
  path: string,
  rules: AccessRules,
): Rejection | null {
  const needsLogin = (): boolean =>
    rules.isAuthEnabled() && (!rules.isV2Explicit || path.startsWith(GATEWAY_PREFIX));
  return MONITORING_PATHS.has(path) ? null : rules.browsers.denial(request, needsLogin);
}

export const COMMON_NAME_IGNORED =
  "CommonName of client sending a request against gateway will be ignored and not used as expected";

/** Returns why the host whitelist or the gateway's certificate rule rejects a request, or null. */
export function exchangeDenial(
  exchange: HttpExchange,
  path: string,
  rules: AccessRules,
): Rejection | null {
  const { isSecure } = exchange;
  const user = gatewayCertificateUser(exchange, rules.trustsGatewayCertificates ?? false);
  const tlsCommonName = user === null ? exchange.tlsCommonName : null;
  const host = exchange.header("host") ?? "";
  return accessDenial({ isSecure, host, tlsCommonName }, path, rules);
}

/** A Host header without its port. */
function hostOf(header: string): string {
  const bracket = /^\[([^\]]*)\]/.exec(header);
  if (bracket !== null) return bracket[1]!;
  const colon = header.indexOf(":");
  return colon < 0 || colon !== header.lastIndexOf(":") ? header : header.slice(0, colon);
}

function isHostAllowed(host: string, whitelist: readonly string[]): boolean {
  return whitelist.length === 0 || whitelist.includes("*") || whitelist.includes(host);
}

function unrecognizedHost(host: string): string {
  const shown = JSON.stringify(host);
  return `
The request was rejected because its Host header was not recognized. This check protects
against DNS rebinding attacks from web pages (CVE-2018-5702).

* Enabling TLS disables this check.
* To allow this host, start the server with --host-whitelist ${shown}
`;
}

export function setCorsHeaders(exchange: HttpExchange, origins: readonly string[]): void {
  let allowed: string | undefined;
  if (origins.includes("*")) {
    allowed = "*";
  } else {
    const origin = exchange.header("origin");
    if (origin !== undefined && origins.includes(origin)) allowed = origin;
  }
  if (allowed === undefined) return;
  exchange.setHeader("Access-Control-Allow-Headers", "accept, content-type, authorization");
  exchange.setHeader("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE");
  exchange.setHeader("Access-Control-Allow-Origin", allowed);
}
