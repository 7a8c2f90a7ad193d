/**
 * WebSockets under /v3/. A connection represents one POST: incoming frames form the body, and each
 * line of the response is sent as a text frame. docs/spec/http.md 10.
 *
 * Because browsers cannot set headers, credentials come from the `Bearer, <token>` subprotocol or
 * the `token` cookie. The Authorization header is ignored. Unary and server-streaming calls start
 * when the first JSON value arrives, as in etcd 3.4. Later etcd releases never respond to such
 * calls. When the call finishes, the connection is closed with a close frame.
 */

import type { IncomingMessage } from "node:http";
import { createRequire } from "node:module";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { takenBytes, transportDescriptorOf } from "@kvorum/base/node-internals";
import type * as ws from "ws";
import type { WebSocket, WebSocketServer } from "ws";
import { corkUntilNextTick } from "../http/cork.ts";
import type { BodyReader, HttpExchange } from "../http/exchange.ts";

export interface WebSocketOptions {
  /**
   * Maximum size of an incoming message in bytes. A larger one closes the connection with code
   * 1009.
   */
  readonly maxMessageBytes: number;
  readonly maxQueuedOutputBytes: number;
}

export class GatewayWebSockets {
  #server: WebSocketServer | null = null;
  readonly #options: WebSocketOptions;

  constructor(options: WebSocketOptions) {
    this.#options = options;
  }

  /** Completes the handshake, then calls `run` with the request that the connection represents. */
  accept(
    request: IncomingMessage,
    socket: Duplex,
    head: Buffer,
    run: (exchange: HttpExchange) => void,
  ): void {
    this.#server ??= createServer(this.#options);
    this.#server.handleUpgrade(request, socket, head, (webSocket) => {
      run(new WebSocketExchange(webSocket, request, this.#options.maxQueuedOutputBytes));
    });
  }
}

/** Loads the `ws` library on first use, because most members never receive a WebSocket. */
function createServer({ maxMessageBytes }: WebSocketOptions): WebSocketServer {
  const library = createRequire(import.meta.url)("ws") as typeof ws;
  return new library.WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    maxPayload: maxMessageBytes,
    handleProtocols: (protocols) => (protocols.has("Bearer") ? "Bearer" : false),
  });
}

/** The size of the header of a client's ping or pong frame, including its mask. */
const CONTROL_HEADER_BYTES = 6;
const NEWLINE: Uint8Array = Buffer.from("\n");

class WebSocketExchange implements HttpExchange {
  readonly via = "http";
  readonly method = "POST";
  readonly target: string;
  readonly headers: readonly (readonly [string, string])[];
  readonly remoteAddress: string;
  readonly isSecure = false;
  readonly tlsCommonName = null;
  readonly isConversation = true;
  readonly hasBegun = true;
  /** A half-close by the client is treated as closing the WebSocket. */
  respondsAfterHalfClose = false;
  readonly #webSocket: WebSocket;
  readonly #socket: Socket;
  readonly #maxQueuedBytes: number;
  #isDone = false;
  #isGone = false;
  #onDrain: (() => void) | null = null;
  #isFull = false;
  #isInsideLine = false;
  #onGone: (() => void) | null = null;

  constructor(webSocket: WebSocket, request: IncomingMessage, maxQueuedBytes: number) {
    this.#webSocket = webSocket;
    this.#socket = request.socket;
    this.#maxQueuedBytes = maxQueuedBytes;
    this.target = request.url ?? "";
    this.remoteAddress = request.socket.remoteAddress ?? "";
    this.headers = innerHeaders(request);
    webSocket.binaryType = "nodebuffer";
    webSocket.on("error", () => {
      // Errors are handled by the close event that follows.
    });
    webSocket.on("close", () => {
      this.#isGone = true;
      if (!this.#isDone) this.#onGone?.();
      this.#isDone = true;
    });
  }

  get mayHaveLeft(): boolean {
    return this.#webSocket.readyState !== this.#webSocket.OPEN;
  }

  get bufferedBytes(): number {
    return this.#webSocket.bufferedAmount;
  }

  get takenBytes(): number {
    return takenBytes(this.#socket);
  }

  get outputDescriptor(): number {
    return transportDescriptorOf(this.#socket);
  }

  header(name: string): string | undefined {
    return this.headers.find(([one]) => one === name)?.[1];
  }

  setHeader(): void {
    // A WebSocket cannot carry the inner response's headers or status.
  }

  begin(): void {
    // Nothing to send before the first line.
  }

  respond(_status: number, body: string | Uint8Array): void {
    this.write(`${typeof body === "string" ? body : Buffer.from(body).toString("utf8")}\n`);
    this.end();
  }

  write(data: string | Uint8Array): boolean {
    if (this.#isDone) return true;
    const text = typeof data === "string" ? data : Buffer.from(data).toString("utf8");
    const lines = text.split("\n");
    lines.forEach((line, i) => {
      const isWhole = i < lines.length - 1;
      if (line !== "" || (isWhole && this.#isInsideLine)) this.#send(line, isWhole);
    });
    this.#isFull = this.#webSocket.bufferedAmount > this.#maxQueuedBytes;
    return !this.#isFull;
  }

  /** Sends a line as a text frame, or a partial line as a fragment. */
  #send(text: string, isWhole: boolean): void {
    this.#isInsideLine = !isWhole;
    corkUntilNextTick(this.#socket);
    this.#webSocket.send(text, { binary: false, fin: isWhole }, () => this.#sent());
  }

  onDrain(callback: () => void): void {
    this.#onDrain = callback;
  }

  end(): void {
    if (this.#isDone) return;
    if (this.#isInsideLine) this.#send("", true);
    this.#isDone = true;
    this.#webSocket.close(1000);
  }

  destroy(): void {
    this.#webSocket.terminate();
  }

  onGone(callback: () => void): void {
    if (this.#isGone) callback();
    else this.#onGone = callback;
  }

  readBody(reader: BodyReader): void {
    let partialBytes = 0;
    // These listeners run before and after the library has parsed the data.
    this.#socket.prependListener("data", (data: Buffer) => {
      partialBytes += data.length;
    });
    this.#socket.on("data", () => reader.onPartialChunk?.(partialBytes));
    const skipControlFrame = (data: Buffer): void => {
      partialBytes = Math.max(0, partialBytes - CONTROL_HEADER_BYTES - data.length);
    };
    this.#webSocket.on("ping", skipControlFrame).on("pong", skipControlFrame);
    this.#webSocket.on("message", (data: Buffer) => {
      partialBytes = 0;
      reader.onPartialChunk?.(0);
      reader.onChunk(data);
      // The newline terminates a bare number, as in etcd.
      reader.onChunk(NEWLINE);
    });
  }

  pauseBody(): void {
    if (!this.#isGone) this.#webSocket.pause();
  }

  resumeBody(): void {
    if (!this.#isGone) this.#webSocket.resume();
  }

  #sent(): void {
    if (!this.#isFull || this.#webSocket.bufferedAmount > this.#maxQueuedBytes / 2) return;
    this.#isFull = false;
    this.#onDrain?.();
  }
}

/**
 * Builds the inner request's headers from selected handshake headers and the credentials found in
 * the handshake.
 */
function innerHeaders(request: IncomingMessage): readonly (readonly [string, string])[] {
  const headers: (readonly [string, string])[] = [];
  for (const name of ["origin", "referer"]) {
    const value = request.headers[name];
    if (typeof value === "string") headers.push([name, value]);
  }
  const token =
    cookieValue(request.headers.cookie ?? "", "token") ??
    /Bearer,(.*)$/s.exec(request.headers["sec-websocket-protocol"] ?? "")?.[1]?.trim();
  if (token !== undefined && token !== "") headers.push(["authorization", `Bearer ${token}`]);
  return headers;
}

function cookieValue(cookies: string, name: string): string | undefined {
  for (const part of cookies.split(";")) {
    const equals = part.indexOf("=");
    if (equals < 0 || part.slice(0, equals).trim() !== name) continue;
    const value = part.slice(equals + 1).trim();
    return value.startsWith('"') && value.endsWith('"') ? value.slice(1, -1) : value;
  }
  return undefined;
}
