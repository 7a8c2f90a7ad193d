/** The HTTP/1.1 client for everything except the long-lived streams of Raft messages. */

import {
  Agent,
  type AgentOptions,
  type ClientRequest,
  request as createRequest,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type OutgoingHttpHeaders,
} from "node:http";
import { connect, isIP, type LookupFunction, type Socket } from "node:net";
import type { Writable } from "node:stream";
import type { TimerHandle } from "@kvorum/base";
import { unreferencedTimers } from "@kvorum/base/system";
import { usableSource } from "../source-address.ts";
import { connectTls, type TlsSettings, type TlsTarget } from "../tls/connect.ts";

export interface HttpClientOptions {
  /** Called for each new TLS connection, so that renewed certificates are used. May throw. */
  readonly tls?: (() => TlsSettings) | null;
  readonly lookup?: LookupFunction | undefined;
  /** The source IP address of TCP connections. By default, the kernel chooses it. */
  readonly localAddress?: string | null;
  /** Opens connections, in place of `tls`. Calls `onReady` once the socket is writable. May throw. */
  readonly dial?: (target: TlsTarget, isSecure: boolean, onReady: () => void) => Socket;
  /** Keeps connections open between requests. By default, each request opens a new connection. */
  readonly pool?: Pick<AgentOptions, "maxSockets" | "maxFreeSockets">;
  /** A forward proxy. TLS is tunneled through it with CONNECT. */
  readonly proxy?: HttpProxy | null;
}

export interface HttpProxy {
  readonly url: string;
  readonly headers: OutgoingHttpHeaders;
}

/** Options for one request. A timeout that is absent or 0 is disabled. */
export interface HttpRequest {
  readonly method?: string;
  /** The request path, which is sent unmodified. Defaults to the path and query of the URL. */
  readonly path?: string;
  readonly headers?: OutgoingHttpHeaders;
  /** The request body. It is sent with any method, including GET. */
  readonly body?: string | Uint8Array | null | undefined;
  /** Writes a chunked body in place of `body`, and then ends or destroys the stream. */
  readonly writeBody?: (stream: Writable) => void;
  readonly signal?: AbortSignal | undefined;
  /**
   * Whether the request can safely be retried. This matters because a server may close a pooled
   * connection just as the client reuses it.
   * - If true, such a request is retried on a new connection.
   * - If unset, such a request fails.
   * - If false, the request never uses the pool.
   */
  readonly isIdempotent?: boolean;
  /** Called when the server accepts a new connection, before any TLS handshake. */
  readonly onAccepted?: () => void;
  /** Called before the request is written. Until then, a failure means that it was not sent. */
  readonly onSending?: () => void;
  /** Timeout for establishing the connection, including the TLS handshake. */
  readonly connectTimeoutMs?: number;
  /** Timeout for writing the request, measured from when the connection is established. */
  readonly writeTimeoutMs?: number;
  /** Timeout from the start of the request until the response headers arrive. */
  readonly headersTimeoutMs?: number;
  /** Timeout for any period without traffic before the response is complete. */
  readonly idleTimeoutMs?: number;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export class HttpTimeoutError extends Error {
  override readonly name = "HttpTimeoutError";
}

interface Target {
  readonly isSecure: boolean;
  readonly address: { readonly host: string; readonly port: number } | { socketPath: string };
  readonly path: string;
}

const DEFAULT_MAX_BODY_BYTES = 16 * 1024 * 1024;
/** TCP keepalive detects a dead server during a long poll. */
const KEEP_ALIVE_MS = 30_000;
const RUNTIME_DEFAULTS: TlsSettings = {};
/** Emitted on a socket when it is connected and, with TLS, the server is verified. */
const READY = "kvorum:ready";

export class HttpClient {
  readonly #options: HttpClientOptions;
  readonly #agents = new Map<string, Agent>();
  readonly #connecting = new WeakSet<Socket>();

  constructor(options: HttpClientOptions = {}) {
    this.#options = options;
  }

  /**
   * Sends a request and reads the whole response. Rejects if the response body exceeds
   * `maxBodyBytes`.
   */
  async send(
    url: string,
    request: HttpRequest & { readonly maxBodyBytes?: number } = {},
  ): Promise<HttpResponse> {
    const { maxBodyBytes = DEFAULT_MAX_BODY_BYTES } = request;
    const response = await this.open(url, request);
    const body = await readBody(response, maxBodyBytes);
    if (body === null) throw new Error(`the response is larger than ${maxBodyBytes} bytes`);
    return { status: response.statusCode ?? 0, headers: response.headers, body };
  }

  /**
   * Sends a request and resolves when the response headers arrive, whatever the status.
   * @param url - an http or https URL, or `unix://` or `unixs://` followed by the path of a socket
   */
  async open(url: string, request: HttpRequest = {}): Promise<IncomingMessage> {
    const target = parseTarget(url);
    const { proxy = null, pool } = this.#options;
    if (proxy === null) {
      const isPooled = pool !== undefined && request.isIdempotent !== false;
      return await this.#exchange(target, request, this.#agent(target.isSecure, isPooled));
    }
    const { host, hostname, origin, port } = new URL(url);
    if (!target.isSecure) {
      const headers = { Host: host, ...request.headers, ...proxy.headers };
      const path = origin + (request.path ?? target.path);
      return await new HttpClient().open(proxy.url, { ...request, headers, path });
    }
    const tunnel = await openTunnel(proxy, `${hostname}:${port || 443}`, request);
    try {
      return await this.#exchange(target, request, this.#createAgent(true, {}, tunnel));
    } catch (error) {
      tunnel.destroy();
      throw error;
    }
  }

  /** Closes all connections, whether idle or in use. */
  close(): void {
    for (const agent of this.#agents.values()) agent.destroy();
  }

  #exchange(target: Target, request: HttpRequest, agent: Agent): Promise<IncomingMessage> {
    const { body = null, idleTimeoutMs = 0 } = request;
    return new Promise((resolve, reject) => {
      const outgoing = createRequest({
        ...target.address,
        agent,
        defaultPort: target.isSecure ? 443 : 80,
        method: request.method,
        path: request.path ?? target.path,
        signal: request.signal,
        ...(idleTimeoutMs > 0 ? { timeout: idleTimeoutMs } : {}),
      });
      let response: IncomingMessage | null = null;
      const headersTimer = expire(outgoing, request.headersTimeoutMs, "response headers");
      let phaseTimer = expire(outgoing, request.connectTimeoutMs, "a connection");
      const cancelTimers = (): void => {
        headersTimer?.cancel();
        phaseTimer?.cancel();
      };
      // Nothing may be written before the server is verified.
      const write = (): void => {
        request.onSending?.();
        phaseTimer?.cancel();
        phaseTimer = expire(outgoing, request.writeTimeoutMs, "the request to be written");
        outgoing.once("finish", () => phaseTimer?.cancel());
        if (request.writeBody === undefined) outgoing.end(body ?? undefined);
        else request.writeBody(outgoing);
      };
      const onResponse = (incoming: IncomingMessage): void => {
        response = incoming;
        cancelTimers();
        resolve(incoming);
      };
      outgoing.on("socket", (socket) => {
        if (socket.connecting && request.onAccepted) socket.once("connect", request.onAccepted);
        if (this.#connecting.has(socket)) socket.once(READY, write);
        else write();
      });
      outgoing.on("response", onResponse).on("connect", (incoming, socket, head) => {
        // The first bytes from behind the proxy may have arrived with its response.
        if (head.length > 0) socket.unshift(head);
        onResponse(incoming);
      });
      outgoing.on("upgrade", (_, socket) => {
        socket.destroy();
        outgoing.emit("error", new Error("unexpected protocol switch"));
      });
      outgoing.on("timeout", () => (response ?? outgoing).destroy(timeoutError("data")));
      outgoing.on("error", (error: NodeJS.ErrnoException) => {
        cancelTimers();
        const isReset = error.code === "ECONNRESET" || error.code === "EPIPE";
        if (isReset && outgoing.reusedSocket && response === null && request.isIdempotent) {
          resolve(this.#exchange(target, request, this.#agent(target.isSecure, false)));
        } else reject(error);
      });
      try {
        // Set the headers last, because `createRequest` would write immediately if it were given an
        // Expect header.
        for (const [name, value] of Object.entries(request.headers ?? {})) {
          if (value !== undefined) outgoing.setHeader(name, value);
        }
        if (body !== null) outgoing.setHeader("Content-Length", Buffer.byteLength(body));
      } catch (error) {
        outgoing.destroy(error as Error);
      }
    });
  }

  #agent(isSecure: boolean, isPooled: boolean): Agent {
    const key = `${isSecure} ${isPooled}`;
    const agent =
      this.#agents.get(key) ??
      this.#createAgent(isSecure, isPooled ? { ...this.#options.pool, keepAlive: true } : {});
    this.#agents.set(key, agent);
    return agent;
  }

  /** TLS sessions are not resumed, because a session would outlive a renewed certificate. */
  #createAgent(isSecure: boolean, options: AgentOptions, tunnel?: Socket): Agent {
    const { tls, lookup, dial } = this.#options;
    const agent = new Agent(options);
    agent.createConnection = ({ host, port, socketPath, timeout }, onCreated) => {
      const localAddress = usableSource(this.#options.localAddress ?? null, host ?? "");
      const source = localAddress === null ? {} : { localAddress, family: isIP(localAddress) };
      const address =
        socketPath === undefined
          ? {
              host: host!,
              port: Number(port),
              ...source,
              ...(lookup === undefined ? {} : { lookup }),
            }
          : { path: socketPath };
      const onReady = (): void => {
        this.#connecting.delete(socket);
        socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS).emit(READY);
      };
      let socket: Socket;
      try {
        // Do not offer ALPN, because the peer port of Go etcd would select h2 even though it serves
        // HTTP/1.1.
        const route = tunnel === undefined ? address : { ...address, socket: tunnel };
        if (dial !== undefined) socket = dial(route, isSecure, onReady);
        else if (isSecure) socket = connectTls(route, tls?.() ?? RUNTIME_DEFAULTS, onReady);
        else socket = connect(address, onReady);
      } catch (error) {
        onCreated?.(error as Error, undefined as never);
        return undefined;
      }
      if (timeout !== undefined) socket.setTimeout(timeout);
      this.#connecting.add(socket);
      return socket;
    };
    return agent;
  }
}

/** Opens a connection to `authority`, which is `HOST:PORT`, with a CONNECT request to a proxy. */
export async function openTunnel(
  proxy: HttpProxy,
  authority: string,
  request: HttpRequest,
): Promise<Socket> {
  const { statusCode, socket } = await new HttpClient().open(proxy.url, {
    ...request,
    method: "CONNECT",
    path: authority,
    headers: { Host: authority, ...proxy.headers },
    body: null,
  });
  if (statusCode === 200) return socket;
  socket.destroy();
  throw new Error(`the proxy rejected the connection with status ${statusCode}`);
}

/** Reads a message body. If the body exceeds `maxBytes`, destroys the stream and returns null. */
export async function readBody(message: IncomingMessage, maxBytes: number): Promise<Buffer | null> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of message as AsyncIterable<Buffer>) {
    sizeBytes += chunk.length;
    if (sizeBytes > maxBytes) return null;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

function expire(request: ClientRequest, delayMs = 0, awaited: string): TimerHandle | null {
  if (delayMs <= 0) return null;
  return unreferencedTimers.after(delayMs, () => request.destroy(timeoutError(awaited)));
}

function timeoutError(awaited: string): HttpTimeoutError {
  return new HttpTimeoutError(`timed out waiting for ${awaited}`);
}

function parseTarget(text: string): Target {
  const [, scheme, socketPath] = /^(unixs?):\/\/(.+)$/i.exec(text) ?? [];
  if (socketPath !== undefined) {
    return { isSecure: scheme!.toLowerCase() === "unixs", address: { socketPath }, path: "/" };
  }
  if (!/^https?:\/\//i.test(text) || !URL.canParse(text)) throw new Error("not an HTTP URL");
  const { protocol, hostname, port, pathname, search } = new URL(text);
  const isSecure = protocol === "https:";
  const host = hostname.replace(/^\[(.*)\]$/, "$1");
  const address = { host, port: Number(port || (isSecure ? 443 : 80)) };
  return { isSecure, address, path: pathname + search };
}
