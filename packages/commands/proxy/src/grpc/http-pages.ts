/** The proxy's HTTP endpoints: the version, and metrics and health of the cluster and the proxy. */

import { createServer, type Server } from "node:http";
import { messageOf, utf8ToBytes } from "@kvorum/base";
import type { HttpHandler } from "@kvorum/http2";
import { HttpClient } from "@kvorum/net";
import { EXPOSITION_CONTENT_TYPE, type MetricsRegistry } from "@kvorum/telemetry";
import { type Client, endpointUrl, type ReadTls, usesTls } from "@kvorum/transport";
import { serveRequests } from "../half-closed.ts";
import { checkCluster, checkProxy, type Health } from "./health.ts";

const PAGE_TIMEOUT_MS = 5000;

export interface PagesOptions {
  readonly client: Client;
  /** A client for this proxy's advertised address. */
  readonly own: Client | null;
  readonly tls: ReadTls | null;
  readonly metrics: MetricsRegistry;
}

interface PageResponse {
  readonly status: number;
  readonly headers: readonly (readonly [string, string])[];
  readonly body: Uint8Array;
}

const PAGES = new Map<string, (options: PagesOptions) => PageResponse | Promise<PageResponse>>([
  ["/metrics", (options) => memberPage("/metrics", options)],
  ["/version", (options) => memberPage("/version", options)],
  ["/health", ({ client }) => checkCluster(client).then(healthResponse)],
  ["/proxy/health", ({ own }) => checkProxy(own).then(healthResponse)],
  [
    "/proxy/metrics",
    ({ metrics }) => pageResponse(200, EXPOSITION_CONTENT_TYPE, utf8ToBytes(metrics.expose())),
  ],
]);

/** Serves the metrics and health endpoints over HTTP/1 and HTTP/2. */
export class HttpPages {
  readonly #options: PagesOptions;

  constructor(options: PagesOptions) {
    this.#options = options;
  }

  /** Creates the HTTP/1 server. It does not listen on a port itself. */
  createServer(): Server {
    const server = createServer();
    serveRequests(server, (request, response) => {
      void this.#respond(request.method ?? "", request.url ?? "").then((reply) => {
        response.writeHead(reply.status, Object.fromEntries(reply.headers));
        response.end(reply.body);
      });
    });
    return server;
  }

  /** The HTTP/2 request handler. */
  readonly handler: HttpHandler = (call) => {
    void this.#respond(call.method, call.path).then(({ status, headers, body }) => {
      if (call.isOpen) call.respond(status, headers, body);
    });
  };

  /** Never rejects. */
  async #respond(method: string, url: string): Promise<PageResponse> {
    const page = PAGES.get(url.replace(/\?.*$/s, ""));
    if (page === undefined) return textResponse(404, "404 page not found");
    if (method !== "GET") return textResponse(405, "Method Not Allowed");
    try {
      return await page(this.#options);
    } catch (error) {
      return textResponse(500, messageOf(error));
    }
  }
}

function pageResponse(status: number, type: string, body: Uint8Array): PageResponse {
  return { status, headers: [["content-type", type]], body };
}

function textResponse(status: number, text: string): PageResponse {
  return pageResponse(status, "text/plain; charset=utf-8", utf8ToBytes(`${text}\n`));
}

function healthResponse(health: Health): PageResponse {
  const status = health.health === "true" ? 200 : 503;
  return pageResponse(status, "application/json", utf8ToBytes(JSON.stringify(health)));
}

/** The endpoint to try first, so that a configured member that was replaced delays only one page. */
const lastResponders = new WeakMap<Client, string>();

/** Returns a public page of the first member that responds. */
async function memberPage(path: string, { client, tls }: PagesOptions): Promise<PageResponse> {
  let failure = "no endpoints available";
  const last = client.endpoints.filter(({ text }) => text === lastResponders.get(client));
  for (const endpoint of new Set([...last, ...client.endpoints])) {
    const url = endpointUrl(endpoint, usesTls([endpoint], tls !== null));
    try {
      const request = { path, idleTimeoutMs: PAGE_TIMEOUT_MS };
      const { status, headers, body } = await new HttpClient({ tls }).send(url, request);
      if (status !== 200) throw new Error(`status ${status}`);
      lastResponders.set(client, endpoint.text);
      return pageResponse(200, headers["content-type"] ?? "text/plain", body);
    } catch (error) {
      failure = `${url}${path}: ${messageOf(error)}`;
    }
  }
  throw new Error(`failed to get the ${path.slice(1)} of a member: ${failure}`);
}
