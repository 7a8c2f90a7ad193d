/**
 * A client call: state, deadline, cancellation, and messages in both directions. The listener
 * always receives the messages in order, followed by exactly one `onEnd`.
 */

import { EMPTY_BYTES, messageOf } from "@kvorum/base";
import type { HeaderList } from "../core/hpack-decoder.ts";
import { ErrorCode } from "../core/protocol.ts";
import { Http2Stream } from "../core/stream.ts";
import type { StreamHost } from "../core/stream-host.ts";
import { WheelTimer } from "../core/timer-wheel.ts";
import type { Gzip } from "./compression.ts";
import { GrpcError } from "./error.ts";
import { MessageReader, type MessageSink, messagePrefix } from "./message-frame.ts";
import type { Metadata } from "./metadata.ts";
import { nonGrpcFailure, parseResponseHead, type ResponseHead } from "./response-head.ts";
import { GrpcStatus, quoted } from "./status.ts";

export interface CallListener {
  /** Receives one message. Unless `isOwned` is true, the view is valid only during this callback. */
  onMessage(message: Uint8Array, isOwned: boolean): void;
  /**
   * Reports completion, with null for status OK. Called exactly once, even if the call never
   * started.
   */
  onEnd(error: GrpcError | null): void;
  /** Called when the caller may resume sending after `send` returned false. */
  onRoom(): void;
}

export interface CallOptions {
  /**
   * The request metadata. Names must be lowercase. If a name ends in `-bin`, its value must be
   * base64-encoded.
   */
  readonly metadata?: Metadata;
  readonly timeoutMs?: number;
}

/** What a call needs from the client side of its connection. */
export interface CallClient {
  readonly http: StreamHost;
  readonly gzip: Gzip | null;
  /** Error message for calls that were in flight when the connection closed. */
  readonly lostText: string;
  /** Aborts the call locally. The server is notified, and its later frames are dropped. */
  abandon(call: ClientCall): void;
  /** Closes both sides of a finished call's stream. */
  callEnded(call: ClientCall): void;
}

class CallDeadline extends WheelTimer {
  readonly #call: ClientCall;

  constructor(call: ClientCall) {
    super();
    this.#call = call;
  }

  override fire(nowMs: number): void {
    this.#call.onDeadline(nowMs);
  }
}

export class ClientCall extends Http2Stream implements MessageSink {
  readonly #client: CallClient;
  readonly #http: StreamHost;
  readonly #reader: MessageReader;
  readonly path: string;
  readonly options: CallOptions;
  readonly #listener: CallListener;
  isOpen = true;
  /** The response headers (not the trailers), or null until they arrive. */
  responseHead: ResponseHead | null = null;
  trailers: Metadata = [];
  #deadline: CallDeadline | null = null;
  /** Messages queued before the stream could be opened. */
  #early: Uint8Array[] | null = null;
  #earlyHalfClose = false;
  #isHalfClosed = false;

  constructor(client: CallClient, path: string, options: CallOptions, listener: CallListener) {
    super(0, "never", client.http.nowTick);
    this.#client = client;
    this.#http = client.http;
    this.#reader = new MessageReader(this, client.http, this);
    this.path = path;
    this.options = options;
    this.#listener = listener;
    const timeoutMs = options.timeoutMs;
    if (timeoutMs !== undefined && timeoutMs < Number.POSITIVE_INFINITY) {
      this.#deadline = new CallDeadline(this);
      this.#http.wheel.start(this.#deadline, this.#http.nowMs + Math.max(0, timeoutMs));
    }
  }

  get isOpened(): boolean {
    return this.id !== 0;
  }

  /** Called once the stream has an ID and its headers have been written to the output. */
  opened(): void {
    const early = this.#early;
    this.#early = null;
    if (early !== null) {
      const last = early.length - 1;
      for (let i = 0; i <= last && this.isOpen; i++) {
        this.#write(early[i]!, this.#earlyHalfClose && i === last);
      }
    }
    if (this.#earlyHalfClose && this.isOpen && !this.localClosed && this.outbox === null) {
      this.#http.sending.finish(this, null);
    }
    if (early !== null && !this.#isHalfClosed) this.onRoom();
  }

  // ---- Requests.

  /**
   * Sends a message, copying it before returning. If this returns false, wait for `onRoom` before
   * sending more.
   */
  send(message: Uint8Array): boolean {
    if (!this.isOpen || this.#isHalfClosed) return false;
    if (!this.#isSendable(message)) return false;
    if (!this.isOpened) {
      // Queue one message until the stream opens. `opened` then notifies the sender that it may
      // continue.
      (this.#early ??= []).push(message.slice());
      return false;
    }
    this.#write(message, false);
    return this.isOpen && this.#http.sending.hasCapacity(this);
  }

  halfClose(): void {
    if (!this.isOpen || this.#isHalfClosed) return;
    this.#isHalfClosed = true;
    if (!this.isOpened) this.#earlyHalfClose = true;
    else this.#http.sending.finish(this, null);
  }

  /**
   * Sends the only request message of a unary or server-streaming call and half-closes the stream.
   */
  sendLast(message: Uint8Array): void {
    if (!this.isOpen || this.#isHalfClosed) return;
    if (!this.#isSendable(message)) return;
    this.#isHalfClosed = true;
    if (!this.isOpened) {
      (this.#early ??= []).push(message.slice());
      this.#earlyHalfClose = true;
      return;
    }
    this.#write(message, true);
  }

  #isSendable(message: Uint8Array): boolean {
    const max = this.#http.limits.maxSendMessageBytes;
    if (message.length <= max) return true;
    this.abort(
      GrpcStatus.ResourceExhausted,
      `trying to send message larger than max (${message.length} vs. ${max})`,
    );
    return false;
  }

  #write(message: Uint8Array, endsStream: boolean): void {
    const counters = this.#http.counters;
    counters.messagesSent++;
    counters.messageBytesSent += message.length;
    const prefix = messagePrefix(false, message.length);
    this.#http.sending.joined(this, prefix, EMPTY_BYTES, message, endsStream);
  }

  get bufferedBytes(): number {
    return this.outbox === null ? 0 : this.outbox.length;
  }

  // ---- Responses.

  override onHeaderList(list: HeaderList, endStream: boolean): void {
    if (list.isOverLimit) {
      this.#violation("header list larger than max");
      return;
    }
    const head = (list.parsed as ResponseHead | null) ?? parseResponseHead(list);
    list.parsed = head;
    if (head.malformed !== null) {
      this.#violation(head.malformed);
      return;
    }
    if (endStream) this.remoteClosed = true;
    if (this.responseHead === null) {
      if (head.httpStatus === 0) {
        this.#violation("response without :status");
        return;
      }
      if (head.httpStatus < 200) {
        if (endStream) this.#violation("informational response that ends the stream");
        return;
      }
      const failure = nonGrpcFailure(head);
      if (failure !== null) {
        this.abort(failure.status, failure.message);
        return;
      }
      if (!endStream) {
        this.responseHead = head;
        if (head.encoding !== "" && head.encoding !== "gzip") {
          this.abort(
            GrpcStatus.Unimplemented,
            `grpc: Decompressor is not installed for grpc-encoding ${quoted(head.encoding)}`,
          );
        }
        return;
      }
    } else if (!endStream || head.httpStatus !== 0) {
      this.#violation("malformed trailers");
      return;
    }
    this.trailers = head.metadata;
    if (this.isMidMessage) this.abort(GrpcStatus.Internal, "unexpected EOF");
    else if (head.grpcStatus < 0) this.#endedWithoutStatus();
    else if (head.grpcStatus === 0) this.#end(null);
    else this.#end(this.#error(head.grpcStatus, head.grpcMessage));
  }

  #endedWithoutStatus(): void {
    this.abort(GrpcStatus.Internal, "server closed the stream without sending trailers");
  }

  #violation(reason: string): void {
    this.#http.streamError(this, ErrorCode.PROTOCOL_ERROR, reason);
  }

  override onData(buffer: Uint8Array, start: number, end: number, endStream: boolean): void {
    if (this.responseHead === null) {
      this.#violation("DATA before response headers");
      return;
    }
    this.#reader.read(buffer, start, end);
    if (endStream && this.isOpen) this.#endedWithoutStatus();
  }

  get trustsLength(): boolean {
    return true;
  }

  get maxMessageBytes(): number {
    return this.#http.limits.maxReceiveMessageBytes;
  }

  onBadPrefix(flag: number, messageBytes: number): void {
    if (flag > 1) {
      this.abort(GrpcStatus.Internal, `grpc: received unexpected payload format ${flag}`);
    } else {
      this.abort(
        GrpcStatus.ResourceExhausted,
        `grpc: received message larger than max (${messageBytes} vs. ${this.maxMessageBytes})`,
      );
    }
  }

  onFramedMessage(view: Uint8Array, isCompressed: boolean, isOwned: boolean): boolean {
    let message = view;
    if (isCompressed) {
      const inflated = this.#inflate(view);
      if (inflated === null) return false;
      message = inflated;
    }
    const counters = this.#http.counters;
    counters.messagesReceived++;
    counters.messageBytesReceived += message.length;
    this.#listener.onMessage(message, isOwned && !isCompressed);
    return this.isOpen;
  }

  #inflate(view: Uint8Array): Uint8Array | null {
    const gzip = this.#client.gzip;
    if (this.responseHead?.encoding !== "gzip" || gzip === null) {
      this.abort(GrpcStatus.Internal, "grpc: compressed flag set with identity or empty encoding");
      return null;
    }
    try {
      const inflated = gzip.inflate(view, this.maxMessageBytes);
      if (inflated !== null) return inflated;
      this.abort(
        GrpcStatus.ResourceExhausted,
        `grpc: received message after decompression larger than max ${this.maxMessageBytes}`,
      );
    } catch (error) {
      const text = messageOf(error);
      this.abort(GrpcStatus.Internal, `grpc: failed to decompress the received message: ${text}`);
    }
    return null;
  }

  // ---- Reader flow control.

  /**
   * Marks bytes as buffered by the reader. The flow-control window for these bytes is not
   * replenished until `released` is called.
   */
  hold(bytesCount: number): void {
    this.receiveHeld += bytesCount;
  }

  released(bytesCount: number): void {
    this.receiveHeld -= bytesCount;
    if (this.isOpen) this.#http.credit.grantStream(this);
  }

  pauseReading(): void {
    this.isPaused = true;
  }

  resumeReading(): void {
    this.isPaused = false;
    if (this.isOpen) this.#http.credit.grantStream(this);
  }

  // ---- Completion.

  #error(status: number, message: string, isUnprocessed = false): GrpcError {
    return new GrpcError(status, message, { metadata: this.trailers, isUnprocessed });
  }

  /** Aborts the call locally and notifies the server. */
  abort(status: number, message: string): void {
    if (!this.isOpen) return;
    const isUnprocessed = !this.isOpened;
    this.#client.abandon(this);
    this.#end(this.#error(status, message, isUnprocessed));
  }

  /** Cancels the call at the application's request. */
  cancel(): void {
    this.abort(GrpcStatus.Canceled, "context canceled");
  }

  /** Fails a call that cannot be made on this connection, marking it as unprocessed. */
  failUnsent(message: string): void {
    this.#end(this.#error(GrpcStatus.Unavailable, message, true));
  }

  onDeadline(nowMs: number): void {
    this.#http.setNow(nowMs);
    this.abort(GrpcStatus.DeadlineExceeded, "context deadline exceeded");
  }

  override onAborted(code: number, reason: string | null): void {
    if (reason === null) {
      const isRefused = code === ErrorCode.REFUSED_STREAM;
      const status = isRefused ? GrpcStatus.Unavailable : RESET_STATUS.get(code);
      this.#end(this.#error(status ?? GrpcStatus.Unknown, resetText(code), isRefused));
    } else if (this.#http.isEnded) {
      this.#end(this.#error(GrpcStatus.Unavailable, this.#client.lostText, !this.isOpened));
    } else {
      this.#end(this.#error(GrpcStatus.Internal, `${resetText(code)}: ${reason}`));
    }
  }

  #end(error: GrpcError | null): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    if (this.#deadline !== null) {
      this.#http.wheel.stop(this.#deadline);
      this.#deadline = null;
    }
    this.#reader.drop();
    this.#early = null;
    this.#client.callEnded(this);
    this.#listener.onEnd(error);
  }

  override onRoom(): void {
    if (this.isOpen) this.#listener.onRoom();
  }

  override giveUp(shortOf: "memory" | "time"): void {
    if (shortOf === "time") {
      this.abort(GrpcStatus.Unavailable, "response not completed in time");
    } else {
      this.abort(GrpcStatus.ResourceExhausted, "connection holds too many incomplete messages");
    }
  }
}

/** Maps RST_STREAM error codes (RFC 9113) to gRPC status codes. */
const RESET_STATUS: ReadonlyMap<number, number> = new Map<number, number>([
  [ErrorCode.NO_ERROR, GrpcStatus.Internal],
  [ErrorCode.PROTOCOL_ERROR, GrpcStatus.Internal],
  [ErrorCode.INTERNAL_ERROR, GrpcStatus.Internal],
  [ErrorCode.FLOW_CONTROL_ERROR, GrpcStatus.ResourceExhausted],
  [ErrorCode.SETTINGS_TIMEOUT, GrpcStatus.Internal],
  [ErrorCode.FRAME_SIZE_ERROR, GrpcStatus.Internal],
  [ErrorCode.CANCEL, GrpcStatus.Canceled],
  [ErrorCode.COMPRESSION_ERROR, GrpcStatus.Internal],
  [ErrorCode.CONNECT_ERROR, GrpcStatus.Internal],
  [ErrorCode.ENHANCE_YOUR_CALM, GrpcStatus.ResourceExhausted],
  [ErrorCode.INADEQUATE_SECURITY, GrpcStatus.PermissionDenied],
]);

function resetText(code: number): string {
  for (const [name, value] of Object.entries(ErrorCode)) {
    if (value === code) return `stream terminated by RST_STREAM with error code: ${name}`;
  }
  return `stream terminated by RST_STREAM with error code: ${code}`;
}
