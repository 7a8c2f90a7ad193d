/**
 * The browser rules of the APIs that Kvorum adds. They are stricter than those of etcd's APIs:
 * `--cors=*` allows no origin, and every client's Host header is checked.
 */

import {
  BrowserGuard,
  type ExtensionHost,
  FOREIGN_ORIGIN,
  type HttpExchange,
  isSameOrigin,
  originHost,
} from "@kvorum/server/extension";
import { Problem } from "../problems.ts";
import { TOKEN_HEADER } from "./credentials.ts";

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

export class StrictBrowserGuard {
  readonly #host: Pick<ExtensionHost, "replica">;
  readonly #headers: CorsHeaders;
  readonly #origins: ReadonlySet<string>;
  readonly #guard: BrowserGuard;

  constructor(host: Pick<ExtensionHost, "config" | "replica">, headers: CorsHeaders) {
    this.#host = host;
    this.#headers = headers;
    this.#origins = new Set(host.config.corsOrigins.filter((origin) => origin !== "*"));
    this.#guard = new BrowserGuard(host.config);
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
    this.#checkHost(exchange, exchange.header("host") ?? "");
    if (isNamedOrigin || exchange.method === "GET" || exchange.method === "HEAD") return;
    const site = exchange.header("sec-fetch-site");
    // Over plain HTTP, browsers send no Sec-Fetch-Site, and a reverse proxy may have replaced Host.
    // A page on another origin cannot send the token header, because its preflight request fails.
    // That leaves DNS rebinding, so the page's host name is checked like a Host header.
    if (site === undefined && exchange.header(TOKEN_HEADER) !== undefined) {
      this.#checkHost(exchange, originHost(exchange));
      return;
    }
    if (!isSameOrigin(exchange)) throw new Problem("ForeignOrigin", FOREIGN_ORIGIN);
  }

  /**
   * Checks the Host header. This check also applies to reads, because a page's requests have no
   * Origin header after DNS rebinding.
   */
  #checkHost(exchange: HttpExchange, host: string): void {
    if (exchange.isSecure || this.#host.replica.isAuthEnabled) return;
    const denial = this.#guard.hostDenial(host);
    if (denial !== null) throw new Problem("UnknownHost", denial);
  }
}
