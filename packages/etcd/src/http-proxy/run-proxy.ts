/**
 * `etcd --proxy on`: a process that is no member but stands where clients look for one, and forwards
 * what they send to the live members, whoever they are by then. docs/spec/v2-api.md 12.
 */

import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { resolve } from "node:path";
import { resolveSrv } from "@kvorum/client";
import type { TlsPaths, TlsSettings } from "@kvorum/net";
import { openClientDoor, type ServerConfig } from "@kvorum/server";
import { EXPOSITION_CONTENT_TYPE, type Logger } from "@kvorum/telemetry";
import { GrpcTunnel } from "./grpc-tunnel.ts";
import { answerHalfClosed } from "./half-closed.ts";
import { answer, HttpForwarding } from "./http-forwarding.ts";
import { MAX_CONNECTIONS } from "./limits.ts";
import { MemberEndpoints } from "./member-endpoints.ts";
import { type MemberTls, memberTls } from "./member-tls.ts";
import { readPeerUrls, writePeerUrls } from "./proxy-directory.ts";
import { ProxyMetrics } from "./proxy-metrics.ts";

export interface RunningProxy {
  stop(): Promise<void>;
}

/** @throws what the disk, a certificate or a port fails with. */
export async function startProxy(config: ServerConfig, log: Logger): Promise<RunningProxy> {
  const dataDir = resolve(config.dataDir);
  const times =
    config.proxy.mode === "off" ? { ...config.proxy, mode: "on" as const } : config.proxy;
  const peerUrls = readPeerUrls(dataDir) ?? (await firstPeerUrls(config, log));
  const tls = memberTls(tlsPaths(config));
  const door = await openClientDoor(config, log, { maxConnections: MAX_CONNECTIONS });
  const endpoints = new MemberEndpoints({
    peerUrls,
    log,
    requests: door.peerRequests,
    refreshIntervalMs: times.refreshIntervalMs,
    failureWaitMs: times.failureWaitMs,
    remember: (urls) => writePeerUrls(dataDir, urls),
  });
  writePeerUrls(dataDir, peerUrls);
  const metrics = new ProxyMetrics();
  const forwarding = new HttpForwarding({ endpoints, tls, times, metrics });
  // What comes over HTTP/2 cannot be told apart, so a proxy for reads alone does not take it.
  const tunnel =
    times.mode === "readonly"
      ? null
      : new GrpcTunnel({
          endpoints,
          tls: tunnelTls(tls, log),
          dialTimeoutMs: times.dialTimeoutMs,
        });
  const server = createServer({ keepAliveTimeout: 0, requestTimeout: 0 }, (request, response) => {
    const [path] = (request.url ?? "/").split("?", 1);
    if (path === "/metrics") {
      response.writeHead(200, { "Content-Type": EXPOSITION_CONTENT_TYPE }).end(metrics.expose());
    } else if (times.mode === "readonly" && request.method !== "GET") {
      response.writeHead(501, { "Content-Length": 0 }).end();
    } else if (path === "/v2/config/local/proxy") {
      answerEndpoints(request, response, endpoints.all);
    } else {
      forwarding.handle(request, response).catch((error: unknown) => {
        log.debug("a request could not be read", { error: String(error) });
        answer(response, 500, "httpproxy: the request could not be read");
      });
    }
  });
  answerHalfClosed(server);
  await endpoints.start();
  door.serve({ http2: tunnel, http: server });
  log.info("ready to proxy client requests", { mode: times.mode, endpoints: endpoints.all });
  return {
    stop: async () => {
      endpoints.stop();
      await door.close();
      tunnel?.close();
      forwarding.close();
      server.closeAllConnections();
    },
  };
}

/**
 * What gRPC goes to members with: no certificate where that names a user, since members with
 * --client-cert-auth would take every client for that user. Their gateway takes none from it.
 */
function tunnelTls(tls: () => MemberTls, log: Logger): () => TlsSettings {
  const { user } = tls();
  if (user !== "") {
    log.warn(
      "gRPC is forwarded without the proxy's certificate, since that names a user; members that demand a certificate refuse it",
      { "common-name": user },
    );
  }
  return () => tls().anonymous;
}

/** The client files if they include a certificate, otherwise the peer files. */
function tlsPaths({ clientTls, peerTls }: ServerConfig): TlsPaths {
  const side = clientTls.certFile === "" ? peerTls : clientTls;
  return {
    certFile: side.clientCertFile || side.certFile,
    keyFile: side.clientKeyFile || side.keyFile,
    caFile: side.trustedCaFile || peerTls.trustedCaFile,
  };
}

function answerEndpoints(
  request: IncomingMessage,
  response: ServerResponse,
  endpoints: readonly string[],
): void {
  const headers = { "Content-Type": "text/plain; charset=utf-8" };
  if (request.method === "GET") {
    response.writeHead(200, headers).end(`${JSON.stringify({ endpoints })}\n`);
  } else response.writeHead(405, { ...headers, Allow: "GET" }).end("Method Not Allowed\n");
}

/** What the settings say, or who was found the way they say. */
async function firstPeerUrls(config: ServerConfig, log: Logger): Promise<readonly string[]> {
  const { initialCluster, discovery } = config;
  if (initialCluster !== "") return urlsOf(initialCluster);
  if (discovery.url !== "") {
    const { clusterByUrl } = await import("../discovery/url-members.ts");
    return urlsOf(await clusterByUrl(config, log));
  }
  if (discovery.endpoints.length > 0) {
    throw new Error("a proxy finds members by --discovery or --discovery-srv");
  }
  if (discovery.srvDomain === "") return [];
  const { peerUrlsByDns } = await import("../discovery/dns-members.ts");
  return await peerUrlsByDns(discovery, resolveSrv);
}

/** Of `name=url,name=url`. */
function urlsOf(initialCluster: string): readonly string[] {
  return initialCluster
    .split(",")
    .filter((pair) => pair !== "")
    .map((pair) => pair.slice(pair.indexOf("=") + 1));
}
