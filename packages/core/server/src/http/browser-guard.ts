/**
 * Prevents web pages on other origins from accessing a member through a visitor's browser, whether
 * by CORS, cross-site request forgery or DNS rebinding.
 */

import { isIP } from "node:net";
import type { ServerConfig } from "../config/server-config.ts";

/** Suffixes that no attacker can register in public DNS. */
const PRIVATE_SUFFIX = /\.(localhost|local|internal|svc)$/;

/** Clients whose User-Agent starts like a browser's. Perl's Net::Etcd uses AnyEvent::HTTP. */
const LIBRARY_AGENT = /PowerShell\/|AnyEvent-HTTP\//;

export const FOREIGN_ORIGIN =
  "requests from pages on other origins are rejected unless --cors names the origin";

export type BrowserGuardConfig = Pick<
  ServerConfig,
  "advertiseClientUrls" | "corsOrigins" | "hostWhitelist" | "listenClientUrls"
>;

export interface BrowserRequest {
  readonly isSecure: boolean;
  header(name: string): string | undefined;
}

export interface Rejection {
  readonly status: number;
  readonly text: string;
}

export class BrowserGuard {
  readonly #origins: ReadonlySet<string>;
  readonly #hostNames: ReadonlySet<string>;
  #lastAllowedHost: string | null = null;

  constructor(config: BrowserGuardConfig) {
    const { advertiseClientUrls, corsOrigins, hostWhitelist, listenClientUrls } = config;
    this.#origins = new Set(corsOrigins);
    const ownNames = [...advertiseClientUrls, ...listenClientUrls].map((url) => url.hostname);
    this.#hostNames = new Set([...hostWhitelist, ...ownNames].map((name) => name.toLowerCase()));
  }

  /**
   * Returns why a request to one of etcd's APIs is rejected, or null. Only a browser's Host header
   * is checked, so that other clients can use any DNS name.
   * @param needsLogin - whether the API requires credentials, which a page does not have
   */
  denial(request: BrowserRequest, needsLogin: () => boolean): Rejection | null {
    const origin = request.header("origin");
    if (origin === undefined && !isFromBrowser(request)) return null;
    if (this.#origins.has("*") || this.#origins.has(origin ?? "")) return null;
    if (origin !== undefined && !isSameOrigin(request))
      return { status: 403, text: FOREIGN_ORIGIN };
    if (request.isSecure || needsLogin()) return null;
    const text = this.hostDenial(request.header("host") ?? "");
    return text === null ? null : { status: 421, text };
  }

  /** Returns an error message if another site could have pointed `host` at this member, or null. */
  hostDenial(host: string): string | null {
    if (host === this.#lastAllowedHost) return null;
    const name = host
      .toLowerCase()
      .replace(/:\d*$/, "")
      .replace(/^\[(.*)]$/, "$1");
    const isSafe = !name.includes(".") || isIP(name) !== 0 || PRIVATE_SUFFIX.test(name);
    if (!isSafe && !this.#hostNames.has(name)) {
      return `host ${JSON.stringify(name)} is not allowed without TLS or auth; add it to --host-whitelist`;
    }
    this.#lastAllowedHost = host;
    return null;
  }
}

/** Returns the host and port of the page that sent a request, or else the Host header. */
export function originHost(request: BrowserRequest): string {
  const origin = request.header("origin")?.toLowerCase();
  return origin?.replace(/^https?:\/\//, "") ?? (request.header("host") ?? "").toLowerCase();
}

/** Browsers send Sec-Fetch-Site only over TLS or to a loopback address. */
export function isSameOrigin(request: BrowserRequest): boolean {
  const site = request.header("sec-fetch-site");
  if (site !== undefined) return site === "same-origin" || site === "none";
  return originHost(request) === (request.header("host") ?? "").toLowerCase();
}

/**
 * After DNS rebinding, a page's GET requests have no Origin header. Firefox lets the page replace
 * User-Agent, but it can neither remove Accept-Language nor set Sec-Fetch-Mode. Node.js's `fetch`
 * sends both of those, whereas a browser sends only the first to an insecure origin.
 */
function isFromBrowser(request: BrowserRequest): boolean {
  const agent = request.header("user-agent") ?? "";
  if (agent.startsWith("Mozilla/") && !LIBRARY_AGENT.test(agent)) return true;
  return (
    request.header("accept-language") !== undefined &&
    request.header("sec-fetch-mode") === undefined
  );
}
