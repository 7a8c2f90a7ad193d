/**
 * The client role. Opens streams for calls, respects the server's concurrent stream limit, and
 * fails the affected calls on GOAWAY or connection close.
 */

import { type ConnectionOptions, Http2Connection } from "../core/connection.ts";
import { HeaderField, NAME_OTHER } from "../core/header-field.ts";
import type { HeaderList } from "../core/hpack-decoder.ts";
import { encodeHeaderBlock, HeaderBlockWriter } from "../core/hpack-encoder.ts";
import {
  DEFAULT_MAX_FRAME_BYTES,
  ErrorCode,
  SETTINGS_ENABLE_PUSH,
  SETTINGS_INITIAL_WINDOW_SIZE,
  SETTINGS_MAX_FRAME_SIZE,
  SETTINGS_MAX_HEADER_LIST_SIZE,
} from "../core/protocol.ts";
import type { ConnectionRole } from "../core/role.ts";
import type { Http2Stream } from "../core/stream.ts";
import { type CallClient, type CallListener, type CallOptions, ClientCall } from "./client-call.ts";
import type { Gzip } from "./compression.ts";
import { encodeGrpcTimeout, GrpcStatus, quoted } from "./status.ts";

export interface ClientConnectionOptions extends ConnectionOptions {
  readonly authority: string;
  readonly scheme: "http" | "https";
  readonly userAgent: string;
  readonly gzip: Gzip | null;
  /** Whether to send keepalive pings even if no call is open. */
  readonly keepaliveWithoutCalls: boolean;
  /** Called on the server's first SETTINGS frame, which confirms that it speaks HTTP/2. */
  readonly onReady: () => void;
}

/** Maximum number of request header blocks cached by path. */
const MAX_CACHED_PATHS = 256;
/** Header names reserved by the protocol, which calls may not set. */
const RESERVED_NAMES: ReadonlySet<string> = new Set(["content-type", "te", "user-agent"]);

export class ClientConnection implements ConnectionRole, CallClient {
  readonly isServer = false;
  readonly http: Http2Connection;
  readonly gzip: Gzip | null;
  readonly #options: ClientConnectionOptions;
  readonly #blocks = new Map<string, Uint8Array>();
  readonly #writer = new HeaderBlockWriter();
  /** Calls queued because of the server's concurrent stream limit. */
  readonly #waiting = new Set<ClientCall>();
  #nextId = 1;
  #isReady = false;
  /** True once the server has sent GOAWAY. */
  #isDraining = false;
  #goawayText: string | null = null;

  constructor(options: ClientConnectionOptions) {
    this.http = new Http2Connection(options, this);
    this.#options = options;
    this.gzip = options.gzip;
    const { limits } = options;
    const settings: (readonly [number, number])[] = [
      [SETTINGS_ENABLE_PUSH, 0],
      [SETTINGS_INITIAL_WINDOW_SIZE, limits.streamWindowBytes],
      [SETTINGS_MAX_HEADER_LIST_SIZE, limits.maxHeaderListBytes],
    ];
    if (limits.maxFrameBytes !== DEFAULT_MAX_FRAME_BYTES) {
      settings.push([SETTINGS_MAX_FRAME_SIZE, limits.maxFrameBytes]);
    }
    this.http.open(settings);
  }

  /** Whether new calls can be started. */
  get isUsable(): boolean {
    return !this.http.isEnded && !this.#isDraining && this.#nextId < this.http.limits.maxStreamId;
  }

  /** Error message for calls that were in flight when the connection closed. */
  get lostText(): string {
    if (this.#goawayText !== null) return this.#goawayText;
    if (this.http.endReason === "closed by the peer") return "error reading from server: EOF";
    return `error reading from server: ${this.http.endReason}`;
  }

  get waitingCallsCount(): number {
    return this.#waiting.size;
  }

  // ---- Calls.

  /** Starts a call. If the connection is not usable, the listener is notified synchronously. */
  call(path: string, options: CallOptions, listener: CallListener): ClientCall {
    const call = new ClientCall(this, path, options, listener);
    const badField = options.metadata?.find(([name, value]) => !isAllowedField(name, value));
    if (badField !== undefined) {
      call.abort(
        GrpcStatus.Internal,
        `metadata ${quoted(badField[0])} is reserved or contains invalid header characters`,
      );
    } else if (!this.isUsable) {
      call.failUnsent(this.http.isEnded ? this.lostText : "the connection is draining");
    } else if (
      this.http.streams.size < this.http.maxConcurrentStreams &&
      this.#waiting.size === 0
    ) {
      this.#open(call);
    } else if (this.#waiting.size < this.http.limits.maxWaitingCalls) {
      this.#waiting.add(call);
    } else {
      call.failUnsent("too many calls are waiting for the server's concurrent stream limit");
    }
    return call;
  }

  #open(call: ClientCall): void {
    call.id = this.#nextId;
    this.#nextId += 2;
    this.http.addStream(call, null);
    this.http.writer.headers(call.id, this.#requestBlock(call), false);
    call.opened();
  }

  #requestBlock(call: ClientCall): Uint8Array {
    let block = this.#blocks.get(call.path);
    if (block === undefined) {
      block = encodeHeaderBlock([
        [":method", "POST"],
        [":scheme", this.#options.scheme],
        [":path", call.path],
        [":authority", this.#options.authority],
        ["content-type", "application/grpc"],
        ["user-agent", this.#options.userAgent],
        ["te", "trailers"],
      ]);
      if (this.#blocks.size >= MAX_CACHED_PATHS) this.#blocks.clear();
      this.#blocks.set(call.path, block);
    }
    const { metadata, timeoutMs } = call.options;
    if (metadata === undefined && timeoutMs === undefined) return block;
    const writer = this.#writer;
    writer.clear();
    writer.raw(block);
    if (timeoutMs !== undefined && timeoutMs < Number.POSITIVE_INFINITY) {
      writer.field("grpc-timeout", encodeGrpcTimeout(timeoutMs));
    }
    if (metadata !== undefined) {
      for (const [name, value] of metadata) {
        if (name === "token" || name === "authorization") writer.secretField(name, value);
        else writer.field(name, value);
      }
    }
    return writer.view();
  }

  abandon(call: ClientCall): void {
    const http = this.http;
    if (!call.isOpened || http.isEnded || !http.streams.holds(call)) return;
    if (call.remoteClosed && call.localClosed) http.closeStream(call);
    else http.resetStream(call, ErrorCode.CANCEL);
  }

  callEnded(call: ClientCall): void {
    const http = this.http;
    this.#waiting.delete(call);
    if (!call.isOpened || http.isEnded || !http.streams.holds(call)) return;
    if (call.localClosed) http.closeStream(call);
    else http.resetStream(call, ErrorCode.NO_ERROR);
  }

  /** Cancels all calls when the application closes the channel. */
  closeCalls(message: string): void {
    const calls = [...this.#waiting, ...(this.http.streams.open.values() as Iterable<ClientCall>)];
    for (const call of calls) call.abort(GrpcStatus.Canceled, message);
  }

  #openWaiting(): void {
    for (const call of this.#waiting) {
      if (!this.isUsable) {
        this.#waiting.delete(call);
        call.failUnsent("the connection is draining");
        continue;
      }
      if (this.http.streams.size >= this.http.maxConcurrentStreams) return;
      this.#waiting.delete(call);
      this.#open(call);
    }
  }

  // ---- Events from the server.

  isIdle(id: number): boolean {
    return (id & 1) === 0 || id >= this.#nextId;
  }

  get lastProcessedId(): number {
    return 0;
  }

  get mayKeepAlive(): boolean {
    return this.http.streams.size > 0 || this.#options.keepaliveWithoutCalls;
  }

  onNewStream(id: number, _list: HeaderList, endStream: boolean): void {
    const http = this.http;
    if (http.streams.dropLingering(id, endStream)) return;
    if (this.isIdle(id)) http.fail(ErrorCode.PROTOCOL_ERROR, `HEADERS on idle stream ${id}`);
    else http.fail(ErrorCode.STREAM_CLOSED, `HEADERS on closed stream ${id}`);
  }

  onReset(_stream: Http2Stream | null): void {
    // A reset is not an error here. A server that responds early resets the stream so that the
    // client stops sending the request.
  }

  onStreamClosed(): void {
    if (this.http.isEnded) return;
    if (this.#waiting.size > 0) this.#openWaiting();
    this.#endIfDrained();
  }

  onSettings(): void {
    if (!this.#isReady) {
      this.#isReady = true;
      this.#options.onReady();
    }
    if (this.#waiting.size > 0) this.#openWaiting();
  }

  onGoaway(lastStreamId: number, code: number, debug: string): void {
    const http = this.http;
    this.#isDraining = true;
    if (code !== ErrorCode.NO_ERROR) {
      this.#goawayText = `connection closed by the server with code ${code}: ${debug}`;
    }
    for (const call of [...this.#waiting]) call.failUnsent("the server is going away");
    for (const stream of http.streams.open.values()) {
      if (stream.id <= lastStreamId) continue;
      // The server has not processed these streams and never will.
      stream.remoteClosed = true;
      http.closeStream(stream);
      (stream as ClientCall).failUnsent("the server is going away");
    }
    this.#endIfDrained();
  }

  #endIfDrained(): void {
    if (this.#isDraining && this.http.streams.size === 0) {
      this.http.end(ErrorCode.NO_ERROR, "drained", false);
    }
  }

  onPing(): void {}

  onDrainPingAcknowledged(): void {}

  onOutputRoom(): void {}

  onTick(_nowMs: number): void {}

  onEnd(): void {
    const { endCode, endReason } = this.http;
    for (const call of [...this.#waiting]) call.onAborted(endCode, endReason);
    this.#waiting.clear();
  }
}

function isAllowedField(name: string, value: string): boolean {
  const field = new HeaderField(name, value, null);
  return (
    field.nameId === NAME_OTHER &&
    field.isWellFormed &&
    !RESERVED_NAMES.has(name) &&
    !/[^\t\x20-\xff]/.test(value)
  );
}
