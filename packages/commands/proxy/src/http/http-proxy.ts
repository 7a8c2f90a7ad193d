/**
 * The proxy of `etcd --proxy`. It listens on the client URLs without being a member, and forwards
 * requests to the current members. docs/spec/v2-api.md 12.
 */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { TlsPaths, TlsSettings } from "@kvorum/net";
import { HttpClient } from "@kvorum/net";
import { EXPOSITION_CONTENT_TYPE, type Logger, MetricsRegistry } from "@kvorum/telemetry";
import { referencedTimers } from "@kvorum/transport";
import { serveRequests } from "../half-closed.ts";
import { healthMonitor } from "../health-monitor.ts";
import type { CertificateExpiries } from "../listening-port.ts";
import { GrpcTunnel } from "./grpc-tunnel.ts";
import {
  type ForwardingTimeouts,
  HttpForwarding,
  pathOf,
  respondWithError,
} from "./http-forwarding.ts";
import { MAX_CONNECTIONS } from "./limits.ts";
import { MemberEndpoints, type MemberRequests } from "./member-endpoints.ts";
import { type MemberTls, memberTls } from "./member-tls.ts";
import { readPeerUrls, writePeerUrls } from "./proxy-directory.ts";
import { createProxyMetrics } from "./proxy-metrics.ts";
import { isReadOnlyRoute } from "./read-only-routes.ts";

export interface HttpProxySettings extends ForwardingTimeouts {
  readonly mode: "on" | "readonly";
  /** How long a member is skipped after a failure. */
  readonly failureWaitMs: number;
  readonly refreshIntervalMs: number;
}

/** The bound client ports, and a client for the members' peer URLs. */
export interface HttpProxyListeners {
  readonly peerRequests: MemberRequests;
  readonly expiries: CertificateExpiries;
  /** Starts serving. Incoming connections wait until this is called. */
  serve(servers: { readonly http2: GrpcTunnel | null; readonly http: Server }): void;
  /** Resolves when the ports are free. */
  close(): Promise<void>;
}

export interface HttpProxyOptions {
  readonly log: Logger;
  readonly dataDir: string;
  readonly settings: HttpProxySettings;
  /** The TLS files for connections to the members' client URLs. */
  readonly tlsPaths: TlsPaths;
  /** Called only if the data directory contains no peer URLs. */
  readonly initialPeerUrls: () => Promise<readonly string[]>;
  readonly listen: (maxConnections: number) => Promise<HttpProxyListeners>;
  /** Distinguishes a failure of `peerRequests` from a bug. */
  readonly isPeerRequestError: (error: unknown) => error is Error;
  /** Returns why a request is rejected, or null. A member sees only the proxy's connection. */
  readonly denial: (request: IncomingMessage) => { status: number; text: string } | null;
  readonly registerProcessMetrics: (registry: MetricsRegistry) => void;
}

export interface RunningProxy {
  stop(): Promise<void>;
}

/** @throws if the data directory, a certificate or a port cannot be used */
export async function startHttpProxy(options: HttpProxyOptions): Promise<RunningProxy> {
  const { log, dataDir, settings } = options;
  const peerUrls = readPeerUrls(dataDir) ?? (await options.initialPeerUrls());
  const tls = memberTls(options.tlsPaths);
  const listeners = await options.listen(MAX_CONNECTIONS);
  const endpoints = new MemberEndpoints({
    peerUrls,
    log,
    requests: listeners.peerRequests,
    isRequestError: options.isPeerRequestError,
    refreshIntervalMs: settings.refreshIntervalMs,
    failureWaitMs: settings.failureWaitMs,
    remember: (urls) => writePeerUrls(dataDir, urls),
  });
  writePeerUrls(dataDir, peerUrls);
  const registry = new MetricsRegistry();
  options.registerProcessMetrics(registry);
  listeners.expiries.registerMetric(registry);
  const metrics = createProxyMetrics(registry);
  const client = new HttpClient({ tls: () => tls().settings, pool: {} });
  const monitor = healthMonitor({
    members: () => endpoints.all,
    urlOf: (url) => url,
    client,
    timers: referencedTimers,
    log,
  });
  const forwarding = new HttpForwarding({ endpoints, monitor, tls, times: settings, metrics });
  // The tunnel cannot distinguish reads from writes, so a read-only proxy rejects HTTP/2.
  const tunnel =
    settings.mode === "readonly"
      ? null
      : new GrpcTunnel({
          endpoints,
          monitor,
          tls: tunnelTls(tls, log),
          dialTimeoutMs: settings.dialTimeoutMs,
        });
  const server = createServer({ keepAliveTimeout: 0, requestTimeout: 0 });
  serveRequests(server, (request, response) => {
    const [path] = (request.url ?? "/").split("?", 1);
    const denial = options.denial(request);
    if (path === "/metrics") {
      response.writeHead(200, { "Content-Type": EXPOSITION_CONTENT_TYPE }).end(registry.expose());
    } else if (denial !== null) {
      respondWithError(response, denial.status, denial.text);
    } else if (settings.mode === "readonly" && request.method !== "GET") {
      response.writeHead(501, { "Content-Length": 0 }).end();
    } else if (path === "/v2/config/local/proxy") {
      respondEndpoints(request, response, endpoints.all);
    } else if (settings.mode === "readonly" && !isReadOnlyRoute(pathOf(request.url ?? "/"))) {
      // Not 404, which a client of the plain API would take for a missing key.
      respondWithError(response, 403, "httpproxy: a read-only proxy does not serve this route");
    } else {
      forwarding.handle(request, response).catch((error: unknown) => {
        log.debug("failed to read request", { error: String(error) });
        respondWithError(response, 500, "httpproxy: the request could not be read");
      });
    }
  });
  await endpoints.start();
  listeners.serve({ http2: tunnel, http: server });
  log.info("ready to proxy client requests", { mode: settings.mode, endpoints: endpoints.all });
  return {
    stop: async () => {
      endpoints.stop();
      monitor.close();
      client.close();
      await listeners.close();
      tunnel?.close();
      forwarding.close();
      server.closeAllConnections();
    },
  };
}

/**
 * Returns the TLS settings for gRPC connections. If the proxy's certificate names a user, the
 * certificate is omitted, because members with --client-cert-auth would authenticate every client
 * as that user. HTTP/1 requests are unaffected, because the members' JSON gateway does not take the
 * user from the certificate.
 */
function tunnelTls(tls: () => MemberTls, log: Logger): () => TlsSettings {
  const { user } = tls();
  if (user !== "") {
    log.warn(
      "forwarding gRPC and other HTTP/2 without the proxy's certificate because it identifies a user; members that require client certificates will reject these calls",
      { "common-name": user },
    );
  }
  return () => tls().anonymous;
}

function respondEndpoints(
  request: IncomingMessage,
  response: ServerResponse,
  endpoints: readonly string[],
): void {
  const headers = { "Content-Type": "text/plain; charset=utf-8" };
  if (request.method === "GET") {
    response.writeHead(200, headers).end(`${JSON.stringify({ endpoints })}\n`);
  } else response.writeHead(405, { ...headers, Allow: "GET" }).end("Method Not Allowed\n");
}
