/** Creates the HTTP/2 and HTTP/1.1 servers of a member, and connects them to its listeners. */

import { messageOf } from "@kvorum/base";
import { type GrpcRoutes, Http2Server, type HttpCall } from "@kvorum/http2";
import { peerServices } from "@kvorum/member";
import { PeerRequestHandler } from "@kvorum/peer";
import type { Logger } from "@kvorum/telemetry";
import { checkPromotion } from "./auth/promotion-credentials.ts";
import type { GrpcMember } from "./calls/grpc-member.ts";
import { CallLog } from "./calls/slow-calls.ts";
import { clusterTokenHashOf } from "./cluster/founding.ts";
import { type FeatureGate, featureGates } from "./config/feature-gates.ts";
import type { ServerConfig } from "./config/server-config.ts";
import { Http2Exchange } from "./http/http2-exchange.ts";
import { createHttpEdges, type HttpEdgesOptions, type HttpServers } from "./http-servers.ts";
import type { ClientListener } from "./listeners/client-listener.ts";
import type { Listeners } from "./listeners/listeners.ts";
import { memberProbe } from "./member/probe.ts";
import type { GrpcMetrics } from "./metrics/grpc-metrics.ts";
import { linuxFiles, memoryUsage, readOpenFilesLimit } from "./metrics/process-metrics.ts";
import { wireMetrics } from "./metrics-wiring.ts";
import type { ServerDependencies } from "./server-dependencies.ts";
import type { Api, OpenedMember, Startup } from "./startup-state.ts";

/** How much larger a request may be on the wire than the resulting log entry. */
const GRPC_OVERHEAD_BYTES = 512 * 1024;
/** Upper bound on the advertised value of --max-concurrent-streams. */
const MAX_ANNOUNCED_STREAMS = 10_000;
/** Used if --grpc-keepalive-min-time=0, as in grpc-go. */
const LIBRARY_PING_MIN_INTERVAL_MS = 300_000;
/** File descriptors reserved for files, peers and listeners rather than client connections. */
const RESERVED_DESCRIPTORS = 150;
/** File descriptors that the event loop of each I/O thread opens. */
const IO_THREAD_DESCRIPTORS = 6;
/**
 * Wraps an exception from a handler that is not a request error. Such an exception indicates a bug,
 * and leaves the member in an unknown state.
 */
class HandlerError extends Error {
  override readonly name = "HandlerError";

  constructor(path: string, cause: unknown) {
    super(`handler of ${path}: ${messageOf(cause)}`, {
      cause,
    });
  }
}

/** Creates the HTTP/2 and HTTP/1.1 servers for clients, peers and metrics. */
export function createServers(
  startup: Startup,
  { member, transport }: OpenedMember,
  { routes, services, sharing }: Api,
): { http2: Http2Server; edges: HttpServers } {
  const { config, logger, ports, tls, registry, metrics, grpc, extensions, httpRoutes } = startup;
  const http2 = createHttp2(config, logger, ports, routes, member, {
    grpc,
    // Plain HTTP requests over HTTP/2, negotiated by ALPN. A gRPC-only port does not serve them.
    onHttpRequest:
      config.listenClientHttpUrls.length > 0
        ? null
        : (call) => edges.clientHandler(new Http2Exchange(call)),
  });
  const requests = new PeerRequestHandler({
    services: peerServices(member.replica, (token) => checkPromotion(member, token)),
    clusterId: member.clusterId,
    clusterTokenHash: clusterTokenHashOf(config),
    status: () => extensions.status.local(member),
    tokens: sharing?.table.bind(sharing),
    maintenance: {
      memberId: member.id,
      run: (request, address, signal) => extensions.maintainForPeer(request, address, signal),
    },
    onFailure: (path, error) => member.fail(new HandlerError(path, error)),
  });
  const edges = createEdges(config, logger, ports, routes, member, {
    registry,
    metrics,
    grpc,
    httpRoutes,
    buffers: startup.httpBuffers,
    readinessChecks: extensions.readinessChecks,
    onDenial: extensions.reportDenial,
    peer: (request, response) =>
      transport.handle(request, response) || requests.handle(request, response),
  });
  wireMetrics({
    expiries: tls.expiries,
    config,
    registry,
    metrics,
    grpc,
    member,
    routes,
    http2,
    gateway: edges.gateway,
    watchStreams: services.watchStreams,
    featureGates: Object.entries(featureGates).map(([name, { stage }]) => ({
      name,
      stage,
      isEnabled: config.featureGates[name as FeatureGate],
    })),
  });
  return { http2, edges };
}

function createHttp2(
  config: ServerConfig,
  logger: Logger,
  ports: ServerDependencies,
  routes: GrpcRoutes,
  member: GrpcMember,
  { grpc, onHttpRequest }: { grpc: GrpcMetrics; onHttpRequest: ((call: HttpCall) => void) | null },
): Http2Server {
  return new Http2Server({
    routes,
    ...ports,
    ...(onHttpRequest === null ? {} : { onHttpRequest }),
    servesPlainHttp: false,
    limits: {
      maxConnections: maxClientConnections(config),
      maxReceiveMessageBytes: config.maxRequestBytes + GRPC_OVERHEAD_BYTES,
      maxConcurrentStreams: Math.min(config.maxConcurrentStreams, MAX_ANNOUNCED_STREAMS),
      pingMinIntervalMs: config.grpcKeepaliveMinTimeMs || LIBRARY_PING_MIN_INTERVAL_MS,
      ...(config.grpcKeepaliveIntervalMs > 0
        ? { keepaliveIntervalMs: config.grpcKeepaliveIntervalMs }
        : {}),
      ...(config.grpcKeepaliveTimeoutMs > 0
        ? { keepaliveTimeoutMs: config.grpcKeepaliveTimeoutMs }
        : {}),
    },
    // Go etcd serves gRPC on a shared TLS port through net/http, which enforces no ping interval.
    ...(config.listenClientHttpUrls.length === 0 ? { tlsLimits: { pingMinIntervalMs: 0 } } : {}),
    observer: {
      streamsExhausted: ({ streamsCount, address }) =>
        logger.warn("client connection is at its stream limit; further calls and watches wait", {
          streams: streamsCount,
          "remote-address": address,
        }),
      limitReached: ({ limit, address }) =>
        logger.warn("client connection reached a limit", { limit, "remote-address": address }),
      handlerFailed: ({ path, error }) => member.fail(new HandlerError(path, error)),
      ...(config.extensiveMetrics
        ? { callEnded: ({ path, durationMs }) => grpc.observe(path, durationMs) }
        : {}),
      slowCalls: new CallLog(
        logger,
        ports.clock,
        config.warningUnaryRequestDurationMs,
        () => member.redirects.isCutOff,
      ),
    },
  });
}

function createEdges(
  config: ServerConfig,
  logger: Logger,
  ports: ServerDependencies,
  routes: GrpcRoutes,
  member: GrpcMember,
  {
    registry,
    metrics,
    grpc,
    peer,
    httpRoutes,
    buffers,
    readinessChecks = [],
    onDenial = () => null,
  }: Pick<
    HttpEdgesOptions,
    "registry" | "metrics" | "peer" | "httpRoutes" | "buffers" | "readinessChecks" | "onDenial"
  > & {
    grpc: GrpcMetrics;
  },
): HttpServers {
  return createHttpEdges({
    config,
    buffers,
    probe: memberProbe(member),
    readinessChecks,
    onDenial,
    routes,
    registry,
    metrics,
    process: {
      commandLine: process.argv.slice(1),
      fileDescriptorLimit: descriptorLimit,
      memoryUsage,
    },
    ...ports,
    log: logger,
    peer,
    httpRoutes,
    handlerFailed: (path, error) => member.fail(new HandlerError(path, error)),
    ...(config.extensiveMetrics
      ? { callEnded: (path, _status, durationMs) => grpc.observe(path, durationMs) }
      : {}),
  });
}

/** Starts serving the peer and metrics listeners, including their held connections. */
export function routePeers(logger: Logger, listeners: Listeners, edges: HttpServers): void {
  for (const listener of listeners.peer) {
    listener.serve({ http2: null, http: edges.peer.server });
    logger.info("serving peer traffic", { address: listener.address.url });
  }
  for (const listener of listeners.metrics) {
    listener.serve({ http2: null, http: edges.metrics.server });
    logger.info("serving metrics", { address: listener.address.url });
  }
}

export function routeClients(
  logger: Logger,
  listeners: Listeners,
  http2: Http2Server,
  edges: HttpServers,
): void {
  const isSplit = listeners.clientHttp.length > 0;
  const client = (listener: ClientListener, traffic: "grpc+http" | "grpc" | "http"): void => {
    listener.serve({
      http2: traffic === "http" ? null : http2,
      http: traffic === "grpc" ? null : edges.client.server,
    });
    const address = listener.address.path ?? `${listener.address.host}:${listener.port}`;
    if (listener.isPlain) {
      logger.info("serving client traffic insecurely; this is strongly discouraged!", {
        traffic,
        address,
      });
    }
    if (listener.isSecure) logger.info("serving client traffic securely", { traffic, address });
  };
  logger.info("ready to serve client requests");
  for (const listener of listeners.client) client(listener, isSplit ? "grpc" : "grpc+http");
  for (const listener of listeners.clientHttp) client(listener, "http");
}

function descriptorLimit(): number {
  return readOpenFilesLimit(linuxFiles);
}

export function maxClientConnections({ ioThreads }: Pick<ServerConfig, "ioThreads">): number {
  const limit = descriptorLimit() - ioThreads * IO_THREAD_DESCRIPTORS;
  return Number.isFinite(limit) ? Math.max(1, limit - RESERVED_DESCRIPTORS) : 65_535;
}
