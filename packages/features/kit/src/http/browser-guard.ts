/**
 * Prevents web pages on other origins from accessing a member through a visitor's browser, whether
 * by CORS, cross-site request forgery or DNS rebinding. etcd's defaults allow all three, but these
 * routes do not.
 */

import { isIP } from "node:net";
import type { ExtensionHost, HttpExchange } from "@kvorum/server-core/extension";
import { Problem } from "../problems.ts";
import { TOKEN_HEADER } from "./credentials.ts";

/** Suffixes that no attacker can register in public DNS. */
const PRIVATE_SUFFIX = /\.(localhost|local|internal|svc)$/;

/** The headers that a page from an origin in `--cors` may send and read, separated by commas. */
export interface CorsHeaders {
  readonly allowed: string;
  readonly exposed: string;
}

/**
 * A browser must never render a stored value, and responses with stored values must never be
 * cached.
 */
export function setSafetyHeaders(exchange: HttpExchange): void {
  exchange.setHeader("X-Content-Type-Options", "nosniff");
  exchange.setHeader("Content-Security-Policy", "default-src 'none'; sandbox");
  exchange.setHeader("Cache-Control", "no-store, no-transform");
}

export class BrowserGuard {
  readonly #host: Pick<ExtensionHost, "replica">;
  readonly #headers: CorsHeaders;
  readonly #origins: ReadonlySet<string>;
  readonly #hostNames: ReadonlySet<string>;
  #lastAllowedHost: string | null = null;

  constructor(host: Pick<ExtensionHost, "config" | "replica">, headers: CorsHeaders) {
    const { advertiseClientUrls, corsOrigins, hostWhitelist, listenClientUrls } = host.config;
    this.#host = host;
    this.#headers = headers;
    this.#origins = new Set(corsOrigins.filter((origin) => origin !== "*"));
    const ownNames = [...advertiseClientUrls, ...listenClientUrls].map((url) => url.hostname);
    this.#hostNames = new Set([...hostWhitelist, ...ownNames].map((name) => name.toLowerCase()));
  }

  /** Sets the CORS headers. @throws Problem UnknownHost, ForeignOrigin */
  check(exchange: HttpExchange): void {
    const origin = exchange.header("origin");
    const isNamedOrigin = origin !== undefined && this.#origins.has(origin);
    if (this.#origins.size > 0) exchange.setHeader("Vary", "Origin");
    if (isNamedOrigin) {
      exchange.setHeader("Access-Control-Allow-Origin", origin);
      exchange.setHeader("Access-Control-Allow-Headers", this.#headers.allowed);
      exchange.setHeader("Access-Control-Allow-Methods", "GET, HEAD, PUT, POST, DELETE");
      exchange.setHeader("Access-Control-Expose-Headers", this.#headers.exposed);
    }
    const host = (exchange.header("host") ?? "").toLowerCase();
    this.#checkHost(exchange, host);
    if (isNamedOrigin || exchange.method === "GET" || exchange.method === "HEAD") return;
    const site = exchange.header("sec-fetch-site");
    const originHost = origin?.toLowerCase().replace(/^https?:\/\//, "") ?? host;
    // Over plain HTTP, browsers send no Sec-Fetch-Site, and a reverse proxy may have replaced Host.
    // A page on another origin cannot send the token header, because its preflight request fails.
    // That leaves DNS rebinding, so the page's host name is checked like a Host header.
    if (site === undefined && exchange.header(TOKEN_HEADER) !== undefined) {
      this.#checkHost(exchange, originHost);
      return;
    }
    const isSameOrigin =
      site === undefined ? originHost === host : site === "same-origin" || site === "none";
    if (!isSameOrigin) {
      throw new Problem(
        "ForeignOrigin",
        "requests from pages on other origins are rejected unless --cors names the origin",
      );
    }
  }

  /**
   * Checks the Host header. This check also applies to reads, because a page's requests have no
   * Origin header after DNS rebinding.
   */
  #checkHost(exchange: HttpExchange, host: string): void {
    if (host === this.#lastAllowedHost) return;
    if (exchange.isSecure || this.#host.replica.isAuthEnabled) return;
    const name = host.replace(/:\d*$/, "").replace(/^\[(.*)]$/, "$1");
    const isSafe = !name.includes(".") || isIP(name) !== 0 || PRIVATE_SUFFIX.test(name);
    if (isSafe || this.#hostNames.has(name)) {
      this.#lastAllowedHost = host;
      return;
    }
    throw new Problem(
      "UnknownHost",
      `host ${JSON.stringify(name)} is not allowed without TLS or auth; add it to --host-whitelist`,
    );
  }
}
