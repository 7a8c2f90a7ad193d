/**
 * A plain HTTP request on an HTTP/2 connection. gRPC clients never send such requests. Other
 * clients use them to reach the server's HTTP handlers (health, metrics, gateway) over TLS when
 * ALPN selects h2.
 *
 * The handler is called once the headers have arrived, and reads the body as a stream. If there is
 * no handler, the request gets a 415 response, as in grpc-go.
 */

import { EMPTY_BYTES } from "@kvorum/base";
import type { HeaderList } from "../core/hpack-decoder.ts";
import { encodeHeaderBlock } from "../core/hpack-encoder.ts";
import { ErrorCode } from "../core/protocol.ts";
import { Http2Stream } from "../core/stream.ts";
import type { StreamHost } from "../core/stream-host.ts";
import type { CallServer } from "./call-server.ts";
import type { Metadata } from "./metadata.ts";
import type { RequestHead } from "./request-head.ts";
import type { CancelReason, Peer } from "./routes.ts";

/** Receives a request body. */
export interface HttpBodyReader {
  /** Receives a chunk of the body. The reader may retain the chunk. */
  onChunk(chunk: Uint8Array): void;
  /** Called when the body is complete. */
  onEnd(): void;
}

/** A plain HTTP request with methods to respond to it. */
export interface HttpCall {
  readonly method: string;
  /** The path and query, as sent. */
  readonly path: string;
  readonly authority: string;
  readonly scheme: string;
  readonly headers: Metadata;
  readonly peer: Peer;
  readonly isOpen: boolean;
  /** Output that the client has not accepted yet. */
  readonly bufferedBytes: number;
  /** The connection's descriptor, or -1 while output waits for flow control instead of the socket. */
  readonly outputDescriptor: number;
  /** Returns the first value of a header. `name` must be lowercase. */
  header(name: string): string | undefined;
  /**
   * Starts delivering the body to `reader`. Data that is already buffered is delivered
   * synchronously. Until this method is called, the client can send no more than one flow-control
   * window of data.
   */
  readBody(reader: HttpBodyReader): void;
  pauseBody(): void;
  resumeBody(): void;
  /**
   * Registers a callback that runs if the request is aborted before the handler completes its
   * response. If the request has already been aborted, the callback runs immediately.
   */
  onCancel(callback: (reason: CancelReason) => void): void;
  /** Sends a complete response. Header names must be lowercase and not connection-specific. */
  respond(status: number, headers: Metadata, body: Uint8Array): void;
  /** Starts a streamed response. Follow with any number of `write` calls, then `end`. */
  writeHead(status: number, headers: Metadata): void;
  /**
   * Writes `bytes`, copying them before returning. Returns false if the output limit is exceeded,
   * in which case the caller should wait for `onDrain`.
   */
  write(bytes: Uint8Array): boolean;
  onDrain(callback: () => void): void;
  end(): void;
  /**
   * Resets the stream so that the client sees that the response is incomplete. Runs the `onCancel`
   * callback.
   */
  reset(): void;
}

export type HttpHandler = (call: HttpCall) => void;

/**
 * If the content-length is at most this size, the whole body is received before the handler is
 * called. This works around curl 7, which loses a response that arrives while it is still sending
 * the request. Flow control treats such a body as one message.
 */
const AWAITED_BODY_BYTES = 32 << 10;

export class HttpStream extends Http2Stream implements HttpCall {
  readonly #server: CallServer;
  readonly #http: StreamHost;
  readonly #head: RequestHead;
  readonly #handler: HttpHandler | null;
  /** Body chunks that the reader has not consumed yet. */
  #parts: Uint8Array[] = [];
  #bodyBytes = 0;
  #reader: HttpBodyReader | null = null;
  #isDelivering = false;
  /**
   * Whether the handler has been called. Setting `isHandedOn` instead would make an error in this
   * request close the connection and abort all other requests. Behind a proxy, those requests may
   * belong to other clients.
   */
  #isHandled = false;
  #isEndReported = false;
  #aborted: CancelReason | null = null;
  #headSent = false;
  #cancel: ((reason: CancelReason) => void) | null = null;
  #drain: (() => void) | null = null;
  isOpen = true;

  constructor(server: CallServer, id: number, head: RequestHead, handler: HttpHandler | null) {
    // Once the handler has been called, the handler must enforce the timeout for the rest of the
    // body.
    const isAwaited = handler === null || isSmall(head.contentLength);
    super(id, isAwaited ? "always" : "never", server.http.nowTick);
    this.#server = server;
    this.#http = server.http;
    this.#head = head;
    this.#handler = handler;
  }

  get method(): string {
    return this.#head.method;
  }

  get path(): string {
    return this.#head.path;
  }

  get authority(): string {
    return this.#head.authority;
  }

  get scheme(): string {
    return this.#head.scheme;
  }

  get headers(): Metadata {
    return this.#head.fields.map((field) => [field.name, field.value] as const);
  }

  get peer(): Peer {
    return this.#server.peer;
  }

  get outputDescriptor(): number {
    const { sending } = this.#http;
    const hasWindow = sending.window > 0 && sending.streamWindow(this) > 0;
    return hasWindow ? (this.peer.descriptor?.() ?? -1) : -1;
  }

  get bufferedBytes(): number {
    return this.outbox?.length ?? 0;
  }

  header(name: string): string | undefined {
    return this.#head.value(name);
  }

  /** Called once the headers have arrived and the stream is in the table. */
  begin(): void {
    if (this.#handler === null) {
      if (this.remoteClosed) this.#reject();
    } else if (this.remoteClosed || !isSmall(this.#head.contentLength)) this.#handOn();
    else this.messageBytes = this.#head.contentLength;
  }

  #handOn(): void {
    this.#isHandled = true;
    this.#http.credit.forget(this);
    this.#guarded(() => this.#handler!(this));
  }

  override onHeaderList(list: HeaderList, endStream: boolean): void {
    if (!endStream || list.fields.some((field) => field.isPseudo || !field.isWellFormed)) {
      this.#http.streamError(this, ErrorCode.PROTOCOL_ERROR, "malformed trailers");
      return;
    }
    this.remoteClosed = true;
    this.onData(EMPTY_BYTES, 0, 0, true);
  }

  override onData(buffer: Uint8Array, start: number, end: number, endStream: boolean): void {
    const length = end - start;
    const total = (this.#bodyBytes += length);
    const expected = this.#head.contentLength;
    if (expected >= 0 && (endStream ? total !== expected : total > expected)) {
      this.#http.streamError(this, ErrorCode.PROTOCOL_ERROR, "DATA unlike content-length");
      return;
    }
    if (!this.isOpen) return;
    if (this.#handler === null) {
      if (endStream || total > this.#http.limits.maxHttpBodyBytes) this.#reject();
      return;
    }
    if (length > 0) this.#take(buffer.slice(start, end));
    if (!endStream) {
      // One more byte, because nghttp2 needs an open window even for an empty final frame.
      if (!this.#isHandled && this.isOpen) this.#http.credit.needs(this, expected - total + 1);
    } else if (this.#isHandled) this.#deliver();
    else this.#handOn();
  }

  #take(part: Uint8Array): void {
    this.#parts.push(part);
    this.receiveHeld += part.length;
    this.#http.chargeInbound(this, part.length);
    this.#deliver();
    if (!this.isOpen || this.receiveHeld <= this.#http.limits.maxHttpBodyBytes) return;
    this.#http.countLimit("http_body");
    this.#respondOrAbort(413);
  }

  readBody(reader: HttpBodyReader): void {
    this.#reader = reader;
    this.#deliver();
    if (this.isOpen) this.#http.credit.grantStream(this);
  }

  pauseBody(): void {
    this.isPaused = true;
  }

  resumeBody(): void {
    this.isPaused = false;
    this.#deliver();
    if (this.isOpen && !this.isPaused) this.#http.credit.grantStream(this);
  }

  /**
   * Delivers buffered chunks while the reader is not paused, then `onEnd` if the body is complete.
   */
  #deliver(): void {
    const reader = this.#reader;
    if (reader === null || this.#isDelivering) return;
    this.#isDelivering = true;
    this.#guarded(() => {
      while (this.#parts.length > 0 && this.isOpen && !this.isPaused) {
        const part = this.#parts.shift()!;
        this.#release(part);
        reader.onChunk(part);
      }
      const isComplete = this.remoteClosed && this.#parts.length === 0 && !this.isPaused;
      if (!isComplete || !this.isOpen || this.#isEndReported) return;
      this.#isEndReported = true;
      reader.onEnd();
    });
    this.#isDelivering = false;
  }

  /** Runs handler code so that an exception fails only this request. */
  #guarded(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#server.reportHandlerError(this.#head.path, error);
      this.#respondOrAbort(500);
    }
  }

  /**
   * Responds with `status`, or resets the stream if headers were already sent, and notifies the
   * handler.
   */
  #respondOrAbort(status: number): void {
    if (this.#headSent) this.reset();
    else if (this.isOpen) {
      this.respond(status, [], EMPTY_BYTES);
      this.#tellCancel("closed");
    }
  }

  #tellCancel(reason: CancelReason): void {
    this.#aborted = reason;
    try {
      this.#cancel?.(reason);
    } catch (error) {
      this.#server.reportHandlerError(this.#head.path, error);
    }
  }

  #reject(): void {
    this.isOpen = false;
    this.#server.responses.notGrpc(this, this.#head.contentType);
  }

  #dropParts(): void {
    for (const part of this.#parts.splice(0)) this.#release(part);
  }

  #release(part: Uint8Array): void {
    this.receiveHeld -= part.length;
    this.#http.chargeInbound(this, -part.length);
  }

  onCancel(callback: (reason: CancelReason) => void): void {
    if (this.#aborted === null) this.#cancel = callback;
    else callback(this.#aborted);
  }

  respond(status: number, headers: Metadata, body: Uint8Array): void {
    if (!this.isOpen) return;
    this.writeHead(status, headers);
    if (this.method !== "HEAD") this.#http.sending.raw(this, body);
    this.end();
  }

  writeHead(status: number, headers: Metadata): void {
    if (!this.isOpen || this.#headSent) return;
    this.#headSent = true;
    this.#http.writer.headers(
      this.id,
      encodeHeaderBlock([[":status", String(status)], ...headers]),
      false,
    );
  }

  write(bytes: Uint8Array): boolean {
    if (!this.isOpen) return false;
    this.#http.sending.raw(this, bytes);
    return this.#http.sending.hasCapacity(this);
  }

  onDrain(callback: () => void): void {
    this.#drain = callback;
  }

  end(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#dropParts();
    this.#http.sending.finish(this, null);
  }

  reset(): void {
    if (this.isGone) return;
    this.#http.resetStream(this, ErrorCode.INTERNAL_ERROR);
    this.onAborted(ErrorCode.INTERNAL_ERROR, "aborted by the handler");
  }

  override onAborted(_code: number, reason: string | null): void {
    this.#dropParts();
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#tellCancel(reason === null ? "canceled" : "closed");
  }

  override onRoom(): void {
    if (!this.isOpen) return;
    try {
      this.#drain?.();
    } catch (error) {
      this.#server.reportHandlerError(this.#head.path, error);
    }
  }

  override giveUp(shortOf: "memory" | "time"): void {
    this.#respondOrAbort(shortOf === "time" ? 408 : 503);
  }
}

/** `contentLength` is negative if the header is absent. */
function isSmall(contentLength: number): boolean {
  return contentLength > 0 && contentLength <= AWAITED_BODY_BYTES;
}
