/**
 * Assembles a member's HTTP/1.1 services: the JSON gateway with its WebSockets, and the health,
 * version, metrics and debug endpoints. Each kind of listener has a dedicated router. Listeners
 * pass accepted sockets to the endpoints, so nothing here binds a port.
 */

import type { IncomingMessage, ServerResponse } from "node:http";
import type { Clock, Timers } from "@kvorum/base";
import type { GrpcRoutes } from "@kvorum/http2";
import { requestTimeoutMs } from "@kvorum/member";
import type { Logger, MetricsRegistry } from "@kvorum/telemetry";
import { CallLog } from "./calls/slow-calls.ts";
import type { ServerConfig } from "./config/server-config.ts";
import { Gateway } from "./gateway/gateway.ts";
import { gatewayLimits } from "./gateway/limits.ts";
import { GatewayWebSockets } from "./gateway/web-socket.ts";
import { type AccessRules, COMMON_NAME_IGNORED, type DenialListener } from "./http/access-layer.ts";
import { BrowserGuard } from "./http/browser-guard.ts";
import { evictionReporter, HttpBuffers } from "./http/buffers/http-buffers.ts";
import { type ProcessView, respondDebugVars } from "./http/debug-vars.ts";
import {
  clientFrontend,
  clientUpgrade,
  type HttpHandler,
  metricsFrontend,
  peerFrontend,
} from "./http/frontends.ts";
import { type HealthCheck, HealthEndpoints } from "./http/health.ts";
import { HttpEndpoint } from "./http/http-endpoint.ts";
import { MAX_BODY_BYTES, MAX_QUEUED_OUTPUT_BYTES } from "./http/limits.ts";
import type { MemberProbe } from "./http/member-probe.ts";
import { MetricsEndpoint } from "./http/metrics-endpoint.ts";
import { chargingReadTime } from "./http/read-time.ts";
import type { RouteHandler, RouteTable } from "./http/route-table.ts";
import { respondVersion } from "./http/version-response.ts";
import { processMemoryLimit } from "./memory/memory-limit.ts";
import type { ServerMetrics } from "./metrics/families.ts";

/** The amount by which the gRPC receive limit exceeds --max-request-bytes. */
const REQUEST_OVERHEAD_BYTES = 512 * 1024;
const CERTIFICATE_WARNING_INTERVAL_MS = 60_000;

export interface HttpEdgesOptions {
  readonly config: Pick<
    ServerConfig,
    | "warningUnaryRequestDurationMs"
    | "maxRequestBytes"
    | "enableGrpcGateway"
    | "grpcGatewayCertAuth"
    | "hostWhitelist"
    | "corsOrigins"
    | "advertiseClientUrls"
    | "listenClientUrls"
    | "isV2Explicit"
    | "electionTimeoutMs"
    | "clientTls"
  >;
  readonly buffers: HttpBuffers;
  readonly probe: MemberProbe;
  readonly routes: GrpcRoutes;
  readonly registry: MetricsRegistry;
  readonly metrics: ServerMetrics;
  readonly process: ProcessView;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
  /**
   * The route table, which initially holds the routes of the v2 API and of extensions. The built-in
   * routes are added to the same table.
   */
  readonly httpRoutes: RouteTable;
  /** The peer protocol's handler. Returns false if it does not handle the request. */
  readonly peer: (request: IncomingMessage, response: ServerResponse) => boolean;
  /** Called when a gateway call finishes. Used for latency histograms. */
  readonly callEnded?: (path: string, status: number, durationMs: number) => void;
  /** Additional checks for /readyz and /health. */
  readonly readinessChecks?: readonly HealthCheck[];
  readonly onDenial?: DenialListener;
  /**
   * Called when a gRPC handler throws during a gateway call, which indicates a bug. By default the
   * error is logged.
   */
  readonly handlerFailed?: (path: string, error: unknown) => void;
}

export interface HttpServers {
  readonly client: HttpEndpoint;
  readonly metrics: HttpEndpoint;
  readonly peer: HttpEndpoint;
  /** The client router, for requests that come over HTTP/2. */
  readonly clientHandler: HttpHandler;
  /** Null if the gateway is disabled. */
  readonly gateway: Gateway | null;
}

export function createHttpBuffers({
  config,
  metrics,
  log,
  clock,
  timers,
}: Pick<HttpEdgesOptions, "config" | "metrics" | "log" | "clock" | "timers">): HttpBuffers {
  const maxReceiveMessageBytes = config.maxRequestBytes + REQUEST_OVERHEAD_BYTES;
  const { maxJsonValueBytes } = gatewayLimits({ maxReceiveMessageBytes });
  return new HttpBuffers({
    timers,
    limitBytes: processMemoryLimit(),
    maxWriteWaitMs: requestTimeoutMs(config.electionTimeoutMs),
    largestBodyBytes: Math.max(MAX_BODY_BYTES, maxJsonValueBytes),
    onEvicted: evictionReporter(metrics.httpEvictions, log, clock),
  });
}

export function createHttpEdges(options: HttpEdgesOptions): HttpServers {
  const { buffers, config, probe, log } = options;
  const handlerFailed = (error: unknown): void => {
    log.error("HTTP handler failed", { error: error instanceof Error ? error : String(error) });
  };
  const health = new HealthEndpoints(probe, options.metrics, options.readinessChecks);
  const metrics = new MetricsEndpoint(options.registry);
  const trustsGatewayCertificates = config.clientTls.clientCertAuth && config.grpcGatewayCertAuth;
  const access: AccessRules = {
    hostWhitelist: config.hostWhitelist,
    corsOrigins: config.corsOrigins,
    browsers: new BrowserGuard(config),
    isV2Explicit: config.isV2Explicit,
    rejectsGatewayCertificates: config.clientTls.clientCertAuth && config.enableGrpcGateway,
    trustsGatewayCertificates,
    isAuthEnabled: () => probe.isAuthEnabled(),
  };
  const gateway = config.enableGrpcGateway
    ? createGateway(options, trustsGatewayCertificates)
    : null;
  const handleGateway: RouteHandler | null =
    gateway === null ? null : (exchange, path) => gateway.handle(exchange, path);
  const routes = options.httpRoutes;
  routes.add("/version", (exchange) => respondVersion(exchange, probe));
  routes.add("/metrics", (exchange) => metrics.respond(exchange));
  routes.add("/debug/vars", (exchange) => respondDebugVars(exchange, probe, options.process));
  if (handleGateway !== null) routes.add("/v3/", handleGateway);
  let nextWarningMs = -Infinity;
  const onDenial: DenialListener = (exchange, rejection) => {
    if (rejection.text === COMMON_NAME_IGNORED && options.clock.monotonicMs() >= nextWarningMs) {
      nextWarningMs = options.clock.monotonicMs() + CERTIFICATE_WARNING_INTERVAL_MS;
      log.warn("the JSON gateway rejected a client certificate", {
        "common-name": exchange.tlsCommonName ?? "",
        "remote-addr": exchange.remoteAddress,
        reason: trustsGatewayCertificates
          ? "the request comes from a browser, a proxy or a WebSocket"
          : "--grpc-gateway-cert-auth is not set",
      });
    }
    return options.onDenial?.(exchange, rejection) ?? null;
  };
  const clientHandler = clientFrontend({ access, health, routes, onDenial });
  const upgrade =
    gateway === null || handleGateway === null
      ? null
      : clientUpgrade(
          access,
          handleGateway,
          new GatewayWebSockets({
            maxMessageBytes: gateway.limits.maxJsonValueBytes,
            maxQueuedOutputBytes: MAX_QUEUED_OUTPUT_BYTES,
          }),
        );
  return {
    client: new HttpEndpoint({
      handler: chargingReadTime(clientHandler, options),
      upgrade,
      handlerFailed,
      buffers,
    }),
    metrics: new HttpEndpoint({
      handler: metricsFrontend({ health, metrics }),
      upgrade: null,
      handlerFailed,
      buffers,
    }),
    peer: new HttpEndpoint({
      handler: peerFrontend({ probe }),
      direct: options.peer,
      upgrade: null,
      handlerFailed,
      buffers,
    }),
    clientHandler,
    gateway,
  };
}

function createGateway(options: HttpEdgesOptions, trustsCertificates: boolean): Gateway {
  const { config, routes, clock, timers, log, callEnded } = options;
  const calls = new CallLog(log, clock, config.warningUnaryRequestDurationMs);
  return new Gateway({
    routes,
    trustsCertificates,
    buffers: options.buffers,
    limits: { maxReceiveMessageBytes: config.maxRequestBytes + REQUEST_OVERHEAD_BYTES },
    clock,
    timers,
    observer: {
      ...(callEnded === undefined ? {} : { callEnded }),
      unaryCallEnded: (call) => {
        if (call.durationMs > calls.overMs) calls.ended(call);
      },
      handlerFailed:
        options.handlerFailed ??
        ((path, error) =>
          log.error("gRPC handler failed", {
            path,
            error: error instanceof Error ? error : String(error),
          })),
    },
  });
}
