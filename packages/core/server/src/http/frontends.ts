/** The routers of the client, metrics and peer listeners. docs/spec/http.md 1, 2 and 14. */

import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import {
  type AccessRules,
  accessDenial,
  browserDenial,
  currentPath,
  type DenialListener,
  exchangeDenial,
  setCorsHeaders,
} from "./access-layer.ts";
import type { Rejection } from "./browser-guard.ts";
import type { HttpExchange } from "./exchange.ts";
import type { HealthEndpoints } from "./health.ts";
import type { MemberProbe } from "./member-probe.ts";
import type { MetricsEndpoint } from "./metrics-endpoint.ts";
import { isSecured, peerCommonName } from "./node-exchange.ts";
import { badRequest, notFound, plainError, redirect } from "./plain-response.ts";
import { cleanPath, parseTarget, type RequestPath } from "./request-path.ts";
import type { RouteHandler, RouteOptions, RouteTable } from "./route-table.ts";
import { respondVersion } from "./version-response.ts";

export type HttpHandler = (exchange: HttpExchange) => void;

export interface ClientFrontendOptions {
  readonly access: AccessRules;
  readonly health: HealthEndpoints;
  readonly routes: RouteTable;
  readonly onDenial: DenialListener;
}

/** The handler of client listeners. */
export function clientFrontend(options: ClientFrontendOptions): HttpHandler {
  const { access, health, routes, onDenial } = options;
  const deny = (exchange: HttpExchange, rejection: Rejection, reject?: RouteOptions["reject"]) => {
    const respond = (): void => {
      if (rejection.status === 421 && reject !== undefined) reject(exchange, "host");
      else plainError(exchange, rejection.status, rejection.text);
    };
    const hold = onDenial(exchange, rejection);
    if (hold === null) return respond();
    exchange.respondsAfterHalfClose = true;
    void hold.then(respond);
  };
  return (exchange) => {
    const target = targetOf(exchange, routes);
    if (target === null) return;
    const { query } = target;
    const path = currentPath(target.path);
    const route = routes.find(path);
    const rejection = exchangeDenial(exchange, path, access);
    if (rejection !== null) return deny(exchange, rejection, route?.reject);
    if (route?.isRaw === true) {
      route.handler(exchange, path, query);
      return;
    }
    setCorsHeaders(exchange, access.corsOrigins);
    const cleaned = cleanPath(path);
    if (exchange.method === "OPTIONS") exchange.respond(200, "");
    else if (cleaned !== path) redirect(exchange, cleaned, query);
    else if (route !== undefined) {
      const denial = browserDenial(exchange, path, access);
      if (denial === null) route.handler(exchange, path, query);
      else deny(exchange, denial);
    } else if (routes.lacksTrailingSlash(path)) redirect(exchange, `${path}/`, query);
    else if (!health.handle(exchange, path, query)) notFound(exchange);
  };
}

/** Completes WebSocket handshakes and provides the request that each connection represents. */
export interface WebSocketAcceptor {
  accept(
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
    run: (exchange: HttpExchange) => void,
  ): void;
}

/**
 * The upgrade handler of client listeners, for WebSockets under /v3/. Requests for other paths, and
 * those that the access layer rejects, fall through to plain HTTP handling.
 */
export function clientUpgrade(
  access: AccessRules,
  gateway: RouteHandler,
  webSockets: WebSocketAcceptor,
): (request: IncomingMessage, socket: Duplex, head: Buffer) => boolean {
  return (request, socket, head) => {
    const target = parseTarget(request.url ?? "");
    if (target === null) return false;
    const path = currentPath(target.path);
    if (!path.startsWith("/v3/") || cleanPath(path) !== path) return false;
    const applicant = {
      isSecure: isSecured(request.socket),
      host: request.headers.host ?? "",
      tlsCommonName: peerCommonName(request),
    };
    if (accessDenial(applicant, path, access) !== null) return false;
    const header = (name: string) => request.headers[name]?.toString();
    if (browserDenial({ isSecure: applicant.isSecure, header }, path, access) !== null)
      return false;
    webSockets.accept(request, socket, head, (exchange) => gateway(exchange, path, target.query));
    return true;
  };
}

export interface MetricsFrontendOptions {
  readonly health: HealthEndpoints;
  readonly metrics: MetricsEndpoint;
}

/**
 * The handler for --listen-metrics-urls. It serves only metrics and health, and bypasses the access
 * layer.
 */
export function metricsFrontend(options: MetricsFrontendOptions): HttpHandler {
  return (exchange) => {
    const target = targetOf(exchange);
    if (target === null) return;
    const { path, query } = target;
    const cleaned = cleanPath(path);
    if (path !== "*" && cleaned !== path) redirect(exchange, cleaned, query);
    else if (path === "/metrics") options.metrics.respond(exchange);
    else if (!options.health.handle(exchange, path, query)) notFound(exchange);
  };
}

export interface PeerFrontendOptions {
  readonly probe: MemberProbe;
}

/** The handler of peer listeners, for requests that the peer protocol does not handle. */
export function peerFrontend(options: PeerFrontendOptions): HttpHandler {
  return (exchange) => {
    const target = targetOf(exchange);
    if (target === null) return;
    const { path } = target;
    if (path === "/version") respondVersion(exchange, options.probe);
    else notFound(exchange);
  };
}

/** Parses the request target. If it is invalid, responds with 400 and returns null. */
function targetOf(exchange: HttpExchange, routes?: RouteTable): RequestPath | null {
  const target = parseTarget(exchange.target);
  if (target === null || (target.path === "*" && exchange.method !== "OPTIONS")) {
    const reject = routes?.find(exchange.target)?.reject;
    if (reject === undefined) badRequest(exchange);
    else reject(exchange, "target");
    return null;
  }
  return target;
}
