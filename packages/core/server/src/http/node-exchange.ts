/** Adapts a request from Node's HTTP/1.1 server to HttpExchange. */

import { type IncomingMessage, type ServerResponse, validateHeaderValue } from "node:http";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import {
  overrideHttpClose,
  restartReading,
  stopReading,
  takenBytes,
  transportDescriptorOf,
} from "@kvorum/base/node-internals";
import { abortResponse, clientCommonName, RequestPipeline } from "@kvorum/net";
import { corkUntilNextTick } from "./cork.ts";
import type { BodyReader, HttpExchange } from "./exchange.ts";
import { LINGER_MS } from "./limits.ts";

export class NodeExchange implements HttpExchange {
  readonly via = "http";
  readonly isConversation = false;
  readonly hasChunks = true;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  readonly #maxQueuedBytes: number;
  /** Null until the handler sets it. */
  #respondsAfterHalfClose: boolean | null = null;
  #isDone = false;
  #isGone = false;
  #hasStoppedReading = false;
  /** Callbacks to run when the client disconnects. */
  readonly #watchers: (() => void)[] = [];
  /** The names and values of the response's headers. Node.js takes a list faster than single headers. */
  readonly #fields: string[] = [];

  /**
   * @param maxQueuedBytes - write() returns false if more than this many bytes of output are unsent
   */
  constructor(request: IncomingMessage, response: ServerResponse, maxQueuedBytes: number) {
    this.#request = request;
    this.#response = response;
    this.#maxQueuedBytes = maxQueuedBytes;
    const ended = (): void => {
      if (response.writableFinished) return;
      this.#isDone = true;
      this.#isGone = true;
      for (const watcher of this.#watchers.splice(0)) watcher();
    };
    response.on("close", ended);
    // Go's server sends a Connection header only when closing, or to an HTTP/1.0 client.
    const keepsAlive = !/close/i.test(request.headers.connection ?? "");
    if (request.httpVersion === "1.1" && keepsAlive) response.removeHeader("Connection");
  }

  get method(): string {
    return this.#request.method ?? "";
  }

  get hasNoBody(): boolean {
    const { "content-length": length = "0", "transfer-encoding": encoding } = this.#request.headers;
    return length === "0" && encoding === undefined;
  }

  get target(): string {
    return this.#request.url ?? "";
  }

  get headers(): readonly (readonly [string, string])[] {
    const raw = this.#request.rawHeaders;
    const headers: (readonly [string, string])[] = [];
    for (let i = 0; i + 1 < raw.length; i += 2) headers.push([raw[i]!.toLowerCase(), raw[i + 1]!]);
    return headers;
  }

  get remoteAddress(): string {
    return this.#request.socket.remoteAddress ?? "";
  }

  get connection(): object {
    return this.#request.socket;
  }

  get isSecure(): boolean {
    return isSecured(this.#request.socket);
  }

  get isHttp10(): boolean {
    return this.#request.httpVersion === "1.0";
  }

  get tlsCommonName(): string | null {
    return peerCommonName(this.#request);
  }

  get respondsAfterHalfClose(): boolean {
    return this.#respondsAfterHalfClose ?? RequestPipeline.of(this.#request.socket).hasWaiting;
  }

  set respondsAfterHalfClose(isWanted: boolean) {
    const wasWanted = this.#respondsAfterHalfClose === true;
    this.#respondsAfterHalfClose = isWanted;
    const { socket } = this.#request;
    if (isWanted || !socket.readableEnded) return;
    const close = (): void => {
      if (!this.#isDone && !this.#respondsAfterHalfClose) socket.destroy();
    };
    // A handler that has just started may still respond without waiting.
    if (wasWanted) close();
    else setImmediate(close);
  }

  get mayHaveLeft(): boolean {
    const { socket } = this.#request;
    // After a reset, a TLS socket emits `close` only in a later event-loop iteration.
    return socket.readableEnded || socket.destroyed;
  }

  get hasBegun(): boolean {
    return this.#response.headersSent;
  }

  get bufferedBytes(): number {
    return this.#response.writableLength;
  }

  get takenBytes(): number {
    return takenBytes(this.#request.socket);
  }

  get outputDescriptor(): number {
    return transportDescriptorOf(this.#request.socket);
  }

  header(name: string): string | undefined {
    const value = this.#request.headers[name];
    return Array.isArray(value) ? value.join(", ") : value;
  }

  setHeader(name: string, value: string): void {
    validateHeaderValue(name, value);
    const at = this.#indexOfField(name);
    this.#fields[at] = name;
    this.#fields[at + 1] = value;
  }

  /** Returns the length of the list if the header is not set. */
  #indexOfField(name: string): number {
    const fields = this.#fields;
    let at = 0;
    while (at < fields.length && !isSameName(fields[at]!, name)) at += 2;
    return at;
  }

  respond(status: number, body: string | Uint8Array, options?: { isChunked?: boolean }): void {
    if (this.#isDone) return;
    this.#isDone = true;
    const data = encoded(body);
    if (options?.isChunked === true) this.setHeader("Transfer-Encoding", "chunked");
    else if (this.#indexOfField("Content-Length") === this.#fields.length)
      this.#fields.push("Content-Length", String(data.length));
    this.#closeAfterUnreadBody();
    this.#response.writeHead(status, this.#fields).end(data, "latin1");
  }

  begin(status: number): void {
    if (this.#isDone || this.#response.headersSent) return;
    this.#response.writeHead(status, this.#fields).flushHeaders();
  }

  write(data: string | Uint8Array): boolean {
    if (this.#isDone) return true;
    this.begin(200);
    // Unless the socket is corked already, recent Node.js versions merge the writes of one tick into
    // one HTTP chunk. Some clients parse each chunk as one message.
    const { socket } = this.#response;
    if (socket) corkUntilNextTick(socket);
    this.#response.write(encoded(data), "latin1");
    return this.#response.writableLength <= this.#maxQueuedBytes;
  }

  onDrain(callback: () => void): void {
    this.#response.on("drain", callback);
  }

  end(): void {
    if (!this.#response.headersSent) this.respond(200, "");
    if (this.#isDone) return;
    this.#isDone = true;
    this.#response.end();
  }

  destroy(): void {
    abortResponse(this.#response);
  }

  onGone(callback: () => void): void {
    if (this.#isGone) callback();
    else this.#watchers.push(callback);
  }

  readBody(reader: BodyReader): void {
    this.#request.on("data", (chunk: Buffer) => reader.onChunk(chunk));
    this.#request.on("end", () => reader.onEnd());
  }

  pauseBody(stopsReadAhead = false): void {
    this.#request.pause();
    if (!stopsReadAhead) return;
    this.#hasStoppedReading = true;
    stopReading(this.#request.socket);
  }

  resumeBody(): void {
    if (this.#hasStoppedReading) restartReading(this.#request.socket);
    this.#hasStoppedReading = false;
    this.#request.resume();
  }

  /**
   * Closes the connection if the response is sent before a long request body has fully arrived. An
   * immediate close would make the OS reset the connection, and the client could lose the response.
   * Instead, the server half-closes the connection and discards further input, up to a limit. At
   * that limit, the server briefly stops reading to give the client time to read the response.
   */
  #closeAfterUnreadBody(): void {
    const request = this.#request;
    if (request.complete) return;
    const announces =
      request.headers["transfer-encoding"] !== undefined ||
      Number(request.headers["content-length"] ?? 0) > MAX_DRAINED_BYTES;
    if (!announces) return;
    this.setHeader("Connection", "close");
    const { socket } = request;
    overrideHttpClose(socket, () => {
      let droppedBytes = 0;
      request.on("data", (chunk: Buffer) => {
        droppedBytes += chunk.length;
        if (droppedBytes > MAX_DRAINED_BYTES) stopReading(socket);
      });
      request.on("end", () => socket.destroy());
      request.resume();
      socket.setTimeout(LINGER_MS, () => socket.destroy());
      socket.end();
    });
  }
}

/** Node.js copies a string of up to 16 KiB, including the headers, without allocating. */
const MAX_JOINED_BODY_BYTES = 12 * 1024;

/**
 * Returns bytes, or a string that can be written as latin1, which Node.js joins with the headers. It
 * would scan any other string twice: once for its length and once to write it.
 */
function encoded(data: string | Uint8Array): string | Uint8Array {
  if (typeof data !== "string") return data;
  const isShortAscii =
    data.length <= MAX_JOINED_BODY_BYTES && Buffer.byteLength(data) === data.length;
  return isShortAscii ? data : Buffer.from(data, "utf8");
}

function isSameName(a: string, b: string): boolean {
  return a.length === b.length && (a === b || a.toLowerCase() === b.toLowerCase());
}

/** A body of up to this size is drained so that the connection can be reused. */
const MAX_DRAINED_BYTES = 256 * 1024;

/** Checks for a TLS socket without `instanceof`, which would require loading `node:tls`. */
export function isSecured(socket: Socket): socket is TLSSocket {
  return (socket as Partial<TLSSocket>).encrypted === true;
}

export function peerCommonName(request: IncomingMessage): string | null {
  return clientCommonName(request.socket) || null;
}
