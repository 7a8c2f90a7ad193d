/**
 * Serves Consul's HTTP API on this host by forwarding each request to a member. The request keeps
 * its own token and never gets the agent's credentials.
 */

import { once } from "node:events";
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type ServerResponse,
} from "node:http";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { joinSignals } from "@kvorum/base/system";
import type { HostPort } from "@kvorum/catalog";
import { abortResponse, HttpClient, MemberMonitor } from "@kvorum/net";
import { referencedTimers } from "@kvorum/transport";
import {
  AUTHORIZE_PARAMETER,
  NODE_ADDRESS_HEADER,
  NODE_HEADER,
  UNAVAILABLE_HEADER,
} from "../../consul/http/agent-headers.ts";
import { MAX_WAIT_MS, WAIT_JITTER } from "../../consul/limits.ts";
import type { Listener } from "../../dns/transport/listener.ts";
import type { Log } from "./retry.ts";

const CONNECT_TIMEOUT_MS = 2000;
/** Longer than a member's request timeout, because the member's error is more specific. */
const RESPONSE_TIMEOUT_MS = 15_000;
/** A body is buffered, so that it can be sent to another member. Members apply their own limit. */
const MAX_BODY_BYTES = 16 << 20;
const MAX_BUFFERED_BYTES = 128 << 20;
const NO_LEADER = "No cluster leader";
const HOP_BY_HOP =
  /^(?:connection|keep-alive|transfer-encoding|upgrade|te|trailer|expect|proxy-.*)$/;

export interface ConsulProxyOptions {
  readonly address: HostPort;
  readonly servers: readonly URL[];
  readonly node: { readonly name: string; readonly address: string };
  /** The CAs for `https` servers. Default: those of Node.js. */
  readonly ca: Buffer | undefined;
  /** Reloads the agent's files. Resolves with the error message, or with null on success. */
  readonly reload: () => Promise<string | null>;
  /** Deregisters the host and stops the agent. */
  readonly leave: () => void;
  readonly log: Log;
}

/** An attempt that failed. `isUnsent` means that the member cannot have run the request. */
interface Failure {
  readonly message: string;
  readonly isUnsent: boolean;
}

/** @throws the system error, such as EADDRINUSE. */
export async function listenConsulProxy(options: ConsulProxyOptions): Promise<Listener> {
  const proxy = new ConsulProxy(options);
  const server = createServer((request, response) => {
    // This fails only if the client or the member disconnects in the middle of a body.
    proxy.serve(request, response).catch(() => response.destroy());
  });
  await once(server.listen(options.address), "listening");
  server.on("error", (error) => options.log(`Consul API: ${error.message}`));
  return {
    port: (server.address() as { port: number }).port,
    async close() {
      const closed = once(server.close(), "close");
      server.closeAllConnections();
      proxy.close();
      await closed;
    },
  };
}

class ConsulProxy {
  readonly #options: ConsulProxyOptions;
  readonly #client: HttpClient;
  readonly #monitor: MemberMonitor<URL>;
  /** The index of the member that requests go to until it fails. */
  #current = 0;
  #bufferedBytes = 0;
  #lastLogged = "";

  constructor(options: ConsulProxyOptions) {
    this.#options = options;
    const tls = options.ca === undefined ? {} : { ca: options.ca };
    this.#client = new HttpClient({ tls: () => tls, pool: {} });
    this.#monitor = new MemberMonitor({
      members: () => options.servers,
      isHealthy: (server, timeoutMs) => this.#hasLeader(server, timeoutMs),
      onAvoided: ({ origin }) =>
        options.log(`Consul API: avoiding ${origin}, which has no leader or does not respond`),
      timers: referencedTimers,
    });
  }

  async #hasLeader({ origin }: URL, timeoutMs: number): Promise<boolean> {
    const signal = AbortSignal.timeout(timeoutMs);
    const response = await this.#client.send(origin, {
      isIdempotent: true,
      path: "/v1/status/leader",
      signal,
    });
    return String(response.body) !== '""';
  }

  close(): void {
    this.#monitor.close();
    this.#client.close();
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const chunks: Buffer[] = [];
    let bytes = 0;
    try {
      for await (const chunk of request.iterator({ destroyOnReturn: false })) {
        chunks.push(chunk);
        bytes += chunk.length;
        this.#bufferedBytes += chunk.length;
        if (bytes > MAX_BODY_BYTES) return fail(response, 413, "Request body too large");
        if (this.#bufferedBytes > MAX_BUFFERED_BYTES)
          return fail(response, 429, "Too many uploads are in progress");
      }
      await this.#forward(request, Buffer.concat(chunks), response);
    } finally {
      this.#bufferedBytes -= bytes;
    }
  }

  /** A write is sent to another member only if the first one cannot have run it. */
  async #forward(request: IncomingMessage, body: Buffer, response: ServerResponse): Promise<void> {
    const { servers, log } = this.#options;
    const gone = new AbortController();
    response.once("close", () => response.writableFinished || gone.abort());
    // The member only decides whether the caller may control this agent.
    const action =
      request.method === "PUT" && /^\/v1\/agent\/(reload|leave)(?:\?|$)/.exec(request.url!)?.[1];
    if (action)
      request.url += `${request.url!.includes("?") ? "&" : "?"}${AUTHORIZE_PARAMETER}=true`;
    const first = this.#current;
    let message = "";
    const candidates = this.#monitor.order([...servers.slice(first), ...servers.slice(0, first)]);
    for (const [step, server] of candidates.entries()) {
      const index = servers.indexOf(server);
      const outcome = await this.#send(server, request, body, gone.signal);
      if (!("isUnsent" in outcome)) {
        this.#lastLogged = step === 0 ? "" : this.#lastLogged;
        if (action && outcome.statusCode === 200) {
          outcome.resume();
          if (action === "reload") return await this.#reload(response);
          log("leaving the cluster");
          response.end(this.#options.leave);
          return;
        }
        response.writeHead(outcome.statusCode!, endToEnd(outcome.headers));
        outcome.once("error", () => abortResponse(response));
        return await pipeline(outcome, response);
      }
      // A client that gives up on a plain request suggests that the member hangs.
      if (gone.signal.aborted && isBlocking(request)) return;
      if (this.#current === index) this.#current = (index + 1) % servers.length;
      if (gone.signal.aborted) return;
      message = outcome.message === NO_LEADER ? NO_LEADER : `${server.origin}: ${outcome.message}`;
      if (!outcome.isUnsent && request.method !== "GET") break;
    }
    if (message !== this.#lastLogged) log(`Consul API: ${message}`);
    this.#lastLogged = message;
    fail(response, 500, message === NO_LEADER ? message : `No known Consul servers: ${message}`);
  }

  async #reload(response: ServerResponse): Promise<void> {
    const pending =
      "The files are valid, but the cluster has not stored them yet; the agent keeps trying";
    const timeout = sleep(RESPONSE_TIMEOUT_MS, pending, { ref: false });
    const problem = await Promise.race([this.#options.reload(), timeout]);
    if (problem === null) response.end();
    else fail(response, 500, problem);
  }

  async #send(
    server: URL,
    { method = "GET", url = "/", headers }: IncomingMessage,
    body: Buffer,
    signal: AbortSignal,
  ): Promise<IncomingMessage | Failure> {
    const { node } = this.#options;
    const waitMs = isBlocking({ url }) ? MAX_WAIT_MS * (1 + WAIT_JITTER) : 0;
    let isUnsent = true;
    const abandoned = new AbortController();
    const unregister = this.#monitor.guard(server, () => abandoned.abort());
    try {
      const incoming = await this.#client.open(server.origin, {
        method,
        path: url,
        // The client's Host header is kept for the member's protection against DNS rebinding.
        headers: {
          ...endToEnd(headers),
          [NODE_HEADER]: encodeURIComponent(node.name),
          [NODE_ADDRESS_HEADER]: node.address,
        },
        body,
        // A write gets a new connection, because a failure on a reused one leaves its outcome unknown.
        isIdempotent: method === "GET",
        // Both signals are collected with the request.
        signal: joinSignals(signal, abandoned.signal).signal,
        connectTimeoutMs: CONNECT_TIMEOUT_MS,
        headersTimeoutMs: waitMs + RESPONSE_TIMEOUT_MS,
        onSending: () => {
          isUnsent = false;
        },
      });
      const failure = failureOf(method, incoming);
      if (failure !== null) incoming.resume();
      return failure ?? incoming;
    } catch (error) {
      return {
        message: abandoned.signal.aborted ? "the member is unavailable" : (error as Error).message,
        isUnsent,
      };
    } finally {
      unregister();
    }
  }
}

/** Recognizes the responses of a member that has lost its leader or is shutting down. */
function failureOf(method: string, { statusCode, headers }: IncomingMessage): Failure | null {
  const reason = headers[UNAVAILABLE_HEADER];
  if (reason === "NoLeader") return { message: NO_LEADER, isUnsent: true };
  const isRetried = reason !== undefined && method === "GET";
  return isRetried ? { message: `status ${statusCode}`, isUnsent: false } : null;
}

const isBlocking = ({ url = "" }: { readonly url?: string | undefined }): boolean =>
  /[?&]index=/.test(url);

function endToEnd(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !HOP_BY_HOP.test(name)));
}

function fail(response: ServerResponse, status: number, message: string): void {
  response.writeHead(status, { "content-type": "text/plain; charset=utf-8", connection: "close" });
  response.end(message);
}
