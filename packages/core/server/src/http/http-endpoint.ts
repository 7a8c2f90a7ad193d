/**
 * An HTTP/1.1 server without a listener. Its owner accepts connections, detects their protocol and
 * passes them in. docs/spec/http.md 1, 10 and 11.
 *
 * WebSocket requests go to the upgrade handler. Any other upgrade, such as h2c, is ignored and the
 * request is served over HTTP/1.1. An exception in a handler never crashes the process. It produces
 * a 500 response unless the response has already started.
 */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { allowHttpHalfOpen, closeHttpServer, takenBytes } from "@kvorum/base/node-internals";
import { RequestPipeline } from "@kvorum/net";
import type { HttpBuffers } from "./buffers/http-buffers.ts";
import { IncompleteHeaders } from "./buffers/incomplete-headers.ts";
import type { HttpExchange } from "./exchange.ts";
import type { HttpHandler } from "./frontends.ts";
import {
  HEADERS_TIMEOUT_MS,
  IDLE_TIMEOUT_MS,
  LINGER_MS,
  MAX_HEADER_BYTES,
  MAX_HEADER_FIELDS,
  MAX_INCOMPLETE_HEADERS_BYTES,
  MAX_QUEUED_OUTPUT_BYTES,
  MAX_REJECTED_BYTES,
} from "./limits.ts";
import { lingerOnClose } from "./lingering-close.ts";
import { NodeExchange } from "./node-exchange.ts";
import { plainError } from "./plain-response.ts";

/**
 * Takes over a WebSocket handshake. Returns false if the request should be served as plain HTTP
 * instead.
 */
export type UpgradeHandler = (request: IncomingMessage, socket: Duplex, head: Buffer) => boolean;

export interface HttpEndpointOptions {
  readonly handler: HttpHandler;
  readonly upgrade: UpgradeHandler | null;
  /**
   * Receives each raw Node request before the regular handler does. Returns true if it has handled
   * the request. Intended for binary bodies.
   */
  readonly direct?: (request: IncomingMessage, response: ServerResponse) => boolean;
  /** Called if a handler throws, which is a bug that should be logged. */
  readonly handlerFailed: (error: unknown) => void;
  /** Defaults to IDLE_TIMEOUT_MS. */
  readonly idleTimeoutMs?: number;
  /** Defaults to MAX_INCOMPLETE_HEADERS_BYTES. */
  readonly maxIncompleteHeadersBytes?: number;
  readonly buffers?: HttpBuffers;
}

export class HttpEndpoint {
  /** The underlying HTTP server. Pass sockets to it with `server.emit("connection", socket)`. */
  readonly server: Server;
  readonly #options: HttpEndpointOptions;
  readonly #sockets = new Set<Duplex>();
  /** The last pending response on each socket. Deleting entries would make V8 rehash the map often. */
  readonly #responses = new WeakMap<Duplex, ServerResponse | undefined>();
  /** The exchange that has started last on each socket, while a response is pending. */
  readonly #exchanges = new WeakMap<Duplex, HttpExchange | undefined>();
  /**
   * For each WebSocket, the number of bytes that its socket had read at the time of the upgrade.
   */
  readonly #webSockets = new WeakMap<Duplex, number>();
  readonly #headers: IncompleteHeaders;
  #onEmpty: (() => void) | null = null;
  #isClosing = false;

  constructor(options: HttpEndpointOptions) {
    this.#options = options;
    this.#headers = new IncompleteHeaders(
      options.maxIncompleteHeadersBytes ?? MAX_INCOMPLETE_HEADERS_BYTES,
      options.buffers,
    );
    this.server = createServer({
      maxHeaderSize: MAX_HEADER_BYTES,
      headersTimeout: HEADERS_TIMEOUT_MS,
      // The request body of a watch may stay open for the lifetime of the watch. The gateway
      // handles stalled bodies.
      requestTimeout: 0,
      keepAliveTimeout: options.idleTimeoutMs ?? IDLE_TIMEOUT_MS,
      noDelay: true,
      shouldUpgradeCallback: isWebSocketHandshake,
    });
    this.server.maxHeadersCount = MAX_HEADER_FIELDS;
    this.server.timeout = 0;
    allowHttpHalfOpen(this.server);
    this.server.on("connection", (socket: Socket) => {
      this.#track(socket);
      this.#headers.add(socket, () => this.#evict(socket));
    });
    this.server.on("request", (request, response) => {
      this.#headers.parsed(request);
      if (options.direct?.(request, response) === true) return;
      const exchange = new NodeExchange(request, response, MAX_QUEUED_OUTPUT_BYTES);
      const { socket } = request;
      this.#responses.set(socket, response);
      response.on("close", () => {
        if (this.#responses.get(socket) !== response) return;
        this.#responses.set(socket, undefined);
        this.#exchanges.set(socket, undefined);
      });
      if (this.#isClosing) closeAfter(response);
      response.on("finish", () => {
        const mustClose = this.#isClosing || socket.readableEnded;
        if (mustClose && this.#responses.get(socket) === response) socket.destroySoon();
      });
      RequestPipeline.of(socket).add(response, () => this.#handle(socket, exchange));
    });
    this.server.on("clientError", (error, duplex) => {
      const socket = duplex as Socket;
      if (socket.writable) RequestPipeline.of(socket).takeOver(() => this.#reject(error, socket));
      else this.#reject(error, socket);
    });
    this.server.on("upgrade", (request, socket, head) => {
      const pipeline = RequestPipeline.of(request.socket);
      // Node.js has removed its error listener, and the upgrade may have to wait.
      const destroy = (): void => void socket.destroy();
      socket.on("error", destroy);
      pipeline.takeOver(() => {
        socket.off("error", destroy);
        this.#upgrade(request, socket, head);
      });
    });
    // Node enforces the header timeout only after the server has emitted "listening".
    this.server.emit("listening");
  }

  get connectionsCount(): number {
    return this.#sockets.size;
  }

  /**
   * Adds `Connection: close` to all further responses, so that each connection closes after its
   * next response. Without that header, a client may send another request before it notices the
   * close.
   */
  endConnections(): void {
    this.#isClosing = true;
    for (const socket of this.#sockets) {
      const response = this.#responses.get(socket);
      if (response !== undefined) closeAfter(response);
    }
  }

  /**
   * Waits up to `graceMs` for in-flight requests, then destroys their connections. Idle or stalled
   * clients that are not waiting for a response are disconnected earlier. Resolves when the last
   * connection has closed. `after` is the timer function to use.
   */
  close(
    graceMs: number,
    after: (delayMs: number, callback: () => void) => { cancel(): void },
  ): Promise<void> {
    this.endConnections();
    const busy = [...this.#sockets].filter((one) => one.writableEnded || this.#responses.get(one));
    // This also stops the header timer. There is no listener to close.
    closeHttpServer(this.server, busy as Socket[]);
    if (this.#sockets.size === 0) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = after(graceMs, () => {
        for (const socket of this.#sockets) socket.destroy();
      });
      let silence: { cancel(): void } | null = null;
      const cutSilent = (leftMs: number): void => {
        if (leftMs <= LINGER_MS) return;
        const seen = this.#unacknowledgedTraffic();
        silence = after(LINGER_MS, () => {
          for (const [socket, bytes] of this.#unacknowledgedTraffic()) {
            if (seen.get(socket) === bytes) socket.destroy();
          }
          cutSilent(leftMs - LINGER_MS);
        });
      };
      cutSilent(graceMs);
      this.#onEmpty = () => {
        timer.cancel();
        silence?.cancel();
        resolve();
      };
    });
  }

  /**
   * Returns the total bytes read and written on each connection. Omits connections on which a
   * complete request is waiting for its response, except watches with unread output.
   */
  #unacknowledgedTraffic(): ReadonlyMap<Duplex, number> {
    const traffic = new Map<Duplex, number>();
    for (const socket of this.#sockets as Set<Socket>) {
      const response = this.#responses.get(socket);
      // A response without a socket is pipelined after the response to a complete request.
      const isWaiting =
        response !== undefined && (response.req.complete || response.socket === null);
      const isUnread = this.#exchanges.get(socket)?.isWatch === true && socket.writableLength > 0;
      if (isWaiting && !isUnread) continue;
      // The first message on a WebSocket is a whole request.
      if (socket.bytesRead > (this.#webSockets.get(socket) ?? Number.POSITIVE_INFINITY)) continue;
      traffic.set(socket, socket.bytesRead + takenBytes(socket));
    }
    return traffic;
  }

  #handle(socket: Socket, exchange: HttpExchange): void {
    this.#exchanges.set(socket, exchange);
    try {
      this.#options.handler(exchange);
    } catch (error) {
      this.#options.handlerFailed(error);
      plainError(exchange, 500, "500 Internal Server Error");
    }
    // The handler receives the body first, as it does if the request has not waited.
    if (socket.readableEnded) setImmediate(() => this.#onHalfClose(socket));
  }

  /** The running request decides whether a half-close is a disconnect. */
  #onHalfClose(socket: Socket): void {
    const { isResponding, hasWaiting } = RequestPipeline.of(socket);
    const staysOpen = isResponding
      ? this.#exchanges.get(socket)?.respondsAfterHalfClose
      : hasWaiting;
    if (staysOpen !== true) socket.end();
  }

  #track(socket: Socket): void {
    if (this.#sockets.has(socket)) return;
    this.#sockets.add(socket);
    socket.allowHalfOpen = true;
    socket.once("end", () => this.#onHalfClose(socket));
    socket.once("close", () => {
      this.#sockets.delete(socket);
      if (this.#sockets.size === 0) this.#onEmpty?.();
    });
  }

  /**
   * Responds to a malformed request. Node's default handler also responds, but then closes the
   * socket immediately. If the client is still sending, that resets the connection and the response
   * can be lost.
   */
  #reject(error: NodeJS.ErrnoException, socket: Socket): void {
    if (socket.writableEnded && socket.bytesRead < MAX_REJECTED_BYTES) return;
    // A body can turn out to be malformed while the request is being handled. An error response can
    // be sent only if no other response has started.
    if (!socket.writable || this.#responses.get(socket)?.headersSent === true) {
      socket.destroy();
      return;
    }
    const status = rejections[error.code ?? ""] ?? "400 Bad Request";
    socket.end(`HTTP/1.1 ${status}\r\nConnection: close\r\n\r\n`);
    socket.setTimeout(LINGER_MS, () => socket.destroy());
  }

  /** Closes a connection immediately, because only that frees the headers in its parser. */
  #evict(socket: Socket): void {
    if (socket.writable && !this.#responses.get(socket)) {
      socket.write("HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\n\r\n");
    }
    socket.destroy();
  }

  #upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    this.#headers.remove(socket);
    const isWebSocket = isWebSocketHandshake(request);
    try {
      if (isWebSocket && this.#options.upgrade?.(request, socket, head) === true) {
        this.#webSockets.set(socket, request.socket.bytesRead - head.length);
        return;
      }
    } catch (error) {
      this.#options.handlerFailed(error);
      socket.destroy();
      return;
    }
    // Node has detached the parser, so parse the request again without its upgrade headers.
    socket.pause();
    socket.unshift(Buffer.concat([withoutUpgrade(request), head]));
    this.server.emit("connection", socket);
    socket.resume();
  }
}

function closeAfter(response: ServerResponse): void {
  if (!response.headersSent) response.setHeader("Connection", "close");
  lingerOnClose(response.req.socket);
}

function isWebSocketHandshake({ headers }: IncomingMessage): boolean {
  const hasBody = "transfer-encoding" in headers || Number(headers["content-length"] ?? 0) > 0;
  return !hasBody && /^websocket$/i.test(headers.upgrade ?? "");
}

/** Rebuilds the request without its upgrade. `Connection` stays, because it may also say `close`. */
function withoutUpgrade(request: IncomingMessage): Buffer {
  const { rawHeaders } = request;
  let text = `${request.method ?? ""} ${request.url ?? ""} HTTP/${request.httpVersion}\r\n`;
  for (let i = 0; i + 1 < rawHeaders.length; i += 2) {
    const name = rawHeaders[i]!.toLowerCase();
    if (name === "upgrade" || name === "http2-settings") continue;
    text += `${rawHeaders[i]!}: ${rawHeaders[i + 1]!}\r\n`;
  }
  return Buffer.from(`${text}\r\n`, "latin1");
}

const rejections: { readonly [code: string]: string } = {
  HPE_HEADER_OVERFLOW: "431 Request Header Fields Too Large",
  HPE_CHUNK_EXTENSIONS_OVERFLOW: "413 Payload Too Large",
  ERR_HTTP_REQUEST_TIMEOUT: "408 Request Timeout",
};
