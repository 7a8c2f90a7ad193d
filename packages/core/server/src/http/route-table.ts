/** The routes of the client listeners, by exact path or by prefix. */

import { assert } from "@kvorum/base";
import type { HttpExchange } from "./exchange.ts";

/** Handles one route. `path` is percent-decoded; `query` is the raw query string. */
export type RouteHandler = (exchange: HttpExchange, path: string, query: string) => void;

export interface RouteOptions {
  /**
   * Skips the processing that etcd applies to its own routes: the redirect to a cleaned path, the
   * CORS headers of `--cors` and the response to OPTIONS. `--host-whitelist` still applies.
   */
  readonly isRaw?: boolean;
  /**
   * Sends a custom error response in place of etcd's plain-text error. Called if a request is
   * rejected before it reaches the handler, either because its path is malformed or because of
   * `--host-whitelist`.
   */
  readonly reject?: (exchange: HttpExchange, reason: "target" | "host") => void;
}

export interface HttpRoute extends RouteOptions {
  readonly handler: RouteHandler;
}

export class RouteTable {
  readonly #routes = new Map<string, HttpRoute>();
  /** The registered prefixes, longest first, so that the most specific one matches. */
  readonly #prefixes: string[] = [];

  /** @param pattern - an exact path, or a prefix if it ends with a slash. */
  add(pattern: string, handler: RouteHandler, options: RouteOptions = {}): void {
    assert(pattern.startsWith("/"), `HTTP route ${pattern} does not start with a slash`);
    assert(!this.#routes.has(pattern), `HTTP route ${pattern} is registered twice`);
    this.#routes.set(pattern, { ...options, handler });
    if (!pattern.endsWith("/")) return;
    this.#prefixes.push(pattern);
    this.#prefixes.sort((a, b) => b.length - a.length);
  }

  get patterns(): readonly string[] {
    return [...this.#routes.keys()];
  }

  find(path: string): HttpRoute | undefined {
    return this.#routes.get(path) ?? this.#routes.get(this.#prefixOf(path));
  }

  /** Whether appending a slash to `path` yields a registered prefix. */
  lacksTrailingSlash(path: string): boolean {
    return this.#routes.has(`${path}/`);
  }

  #prefixOf(path: string): string {
    return this.#prefixes.find((prefix) => path.startsWith(prefix)) ?? "";
  }
}
