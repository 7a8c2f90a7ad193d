/**
 * A server-side gRPC call: collects the request, runs the handler and writes the response. The
 * handler receives this object as its call. Instances are never reused, so a late response to a
 * canceled call cannot reach another client.
 *
 * A handler's slot is released when the handler responds or is notified of cancellation through
 * `onCancel`. Otherwise, a canceled call holds its slot for `canceledHandlerHoldMs`.
 */

import {
  assert,
  concatBytes,
  EMPTY_BYTES,
  GRPC_REQUESTER,
  HTTP_REQUESTER,
  messageOf,
  type Requester,
  VIA_METADATA,
} from "@kvorum/base";
import { SlabCopier } from "../core/byte-copy.ts";
import type { HeaderList } from "../core/hpack-decoder.ts";
import { MAX_NOTED_REQUEST_BYTES } from "../core/limits.ts";
import { ErrorCode } from "../core/protocol.ts";
import { Http2Stream } from "../core/stream.ts";
import type { StreamHost } from "../core/stream-host.ts";
import { WheelTimer } from "../core/timer-wheel.ts";
import type { CallServer } from "./call-server.ts";
import type { HandledCall } from "./handler-slots.ts";
import {
  isOneMessage,
  MessageReader,
  type MessageSink,
  messagePrefix,
  PREFIX_BYTES,
} from "./message-frame.ts";
import type { RequestHead } from "./request-head.ts";
import type { CancelReason, Peer, Route, StreamCall, UnaryCall } from "./routes.ts";
import { GrpcStatus } from "./status.ts";

/** Response bodies longer than this are neither copied in one step nor compressed. */
const LONG_BODY_BYTES = 256 * 1024;

/** Every write is copied for slow-call reporting, so the copies must not be separate allocations. */
const notedRequests = new SlabCopier();

/** State that only some calls need, allocated lazily. */
class Callbacks {
  cancel: ((reason: CancelReason) => void) | null = null;
  message: ((message: Uint8Array) => void) | null = null;
  halfClose: (() => void) | null = null;
  drain: (() => void) | null = null;
  /** Messages received while the handler was not reading. */
  readonly inbox: Uint8Array[] = [];
  isDelivering = false;
  wasHalfCloseReported = false;
}

class DeadlineTimer extends WheelTimer {
  readonly #call: ServerCall;

  constructor(call: ServerCall) {
    super();
    this.#call = call;
  }

  override fire(nowMs: number): void {
    this.#call.onDeadline(nowMs);
  }
}

export class ServerCall
  extends Http2Stream
  implements UnaryCall, StreamCall, HandledCall, MessageSink
{
  readonly #server: CallServer;
  readonly #http: StreamHost;
  readonly head: RequestHead;
  readonly route: Route;
  isOpen = true;
  holdsSlot = false;
  queueKey = 0;
  canceledMs = 0;
  #startedMs = 0;
  #headersSent = false;
  /** Remaining bytes of a response message that is sent in parts. */
  #awaitedBytes = 0;
  /** Created only if the request is not a single message in a single frame. */
  #reader: MessageReader | null = null;
  /** Holds the request of a unary or server-streaming call until the handler is called. */
  #request: Uint8Array | null = null;
  /** The request (or its prefix) and its length, kept for slow-call reporting. */
  #noted: Uint8Array | null = null;
  #notedBytes = 0;
  #dataBytes = 0;
  #deadline: DeadlineTimer | null = null;
  #callbacks: Callbacks | null = null;

  constructor(server: CallServer, id: number, head: RequestHead, route: Route) {
    super(id, route.isBidi ? "mid_message" : "always", server.http.nowTick);
    this.#server = server;
    this.#http = server.http;
    this.head = head;
    this.route = route;
    // A response that the client does not read ties up the handler's resources, so the stream is
    // reset. Bidirectional calls are exempt, because a watch can catch up later.
    this.resetsWhenUnread = !route.isBidi;
    this.isResumable = route.isBidi;
  }

  // ---- CallContext.

  get path(): string {
    return this.route.path;
  }

  metadata(name: string): string | undefined {
    return this.head.value(name);
  }

  get deadlineMs(): number | null {
    return this.head.timeoutMs;
  }

  get requester(): Requester {
    return this.metadata(VIA_METADATA) === "http" ? HTTP_REQUESTER : GRPC_REQUESTER;
  }

  get peer(): Peer {
    return this.#server.peer;
  }

  /**
   * True for a bidirectional call that has started responding. The client can then finish the call
   * only by resetting the stream.
   */
  get endsByReset(): boolean {
    return this.route.isBidi && this.#headersSent;
  }

  onCancel(callback: (reason: CancelReason) => void): void {
    this.#callbacksOfCall.cancel = callback;
  }

  get #callbacksOfCall(): Callbacks {
    this.#callbacks ??= new Callbacks();
    return this.#callbacks;
  }

  // ---- Request.

  /** Starts the call once its stream is in the stream table. */
  begin(): void {
    this.route.started++;
    if (this.#server.measuresCalls) this.#startedMs = this.#server.clockMs();
    const timeoutMs = this.head.timeoutMs;
    if (timeoutMs !== null) {
      if (timeoutMs <= 0) {
        this.onDeadline(this.#http.nowMs);
        return;
      }
      this.#deadline = new DeadlineTimer(this);
      this.#http.wheel.start(this.#deadline, this.#http.nowMs + timeoutMs);
    }
    if (this.route.isBidi) {
      this.isHandedOn = true;
      const handler = this.route.bidiStreamHandler!;
      try {
        handler(this);
      } catch (error) {
        this.#onHandlerError(error);
      }
    }
    if (this.remoteClosed && this.isOpen) this.#onRequestEnd();
  }

  override onHeaderList(list: HeaderList, endStream: boolean): void {
    if (!endStream || list.fields.some((field) => field.isPseudo || !field.isWellFormed)) {
      this.#http.streamError(this, ErrorCode.PROTOCOL_ERROR, "malformed trailers");
      return;
    }
    if (!this.#isLengthRight(true)) return;
    this.remoteClosed = true;
    this.#onRequestEnd();
  }

  override onData(buffer: Uint8Array, start: number, end: number, endStream: boolean): void {
    if (this.head.contentLength >= 0) {
      this.#dataBytes += end - start;
      if (!this.#isLengthRight(endStream)) return;
    }
    // Fast path: a single DATA frame holds the whole message and ends the stream.
    if (
      endStream &&
      !this.isHandedOn &&
      this.#reader === null &&
      isOneMessage(buffer, start, end) &&
      end - start - PREFIX_BYTES <= this.maxMessageBytes
    ) {
      this.#countReceived(end - start - PREFIX_BYTES);
      this.#server.handlers.dispatch(this, buffer.subarray(start + PREFIX_BYTES, end), false);
      return;
    }
    this.#reader ??= new MessageReader(this, this.#http, this);
    this.#reader.read(buffer, start, end);
    if (endStream && this.isOpen) this.#onRequestEnd();
  }

  #countReceived(messageBytes: number): void {
    this.route.messagesReceived++;
    const counters = this.#http.counters;
    counters.messagesReceived++;
    counters.messageBytesReceived += messageBytes;
  }

  #isLengthRight(endStream: boolean): boolean {
    const expected = this.head.contentLength;
    if (expected < 0) return true;
    if (endStream ? this.#dataBytes === expected : this.#dataBytes <= expected) return true;
    this.#http.streamError(this, ErrorCode.PROTOCOL_ERROR, "DATA unlike content-length");
    return false;
  }

  get maxMessageBytes(): number {
    return this.#http.limits.maxReceiveMessageBytes;
  }

  onBadPrefix(flag: number, messageBytes: number): void {
    if (flag > 1) {
      this.fail(GrpcStatus.Internal, `grpc: received unexpected payload format ${flag}`);
    } else {
      this.#http.countLimit("message_size");
      this.fail(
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
      isOwned = true;
    }
    this.#countReceived(message.length);
    if (this.route.isBidi) {
      this.#deliver(message, isOwned);
    } else if (this.#request !== null || this.isHandedOn) {
      this.fail(
        GrpcStatus.Internal,
        "cardinality violation: received multiple request messages for non-client-streaming RPC",
      );
    } else {
      this.#request = isOwned ? message : message.slice();
      this.#http.chargeInbound(this, this.#request.length);
    }
    return this.isOpen;
  }

  #inflate(view: Uint8Array): Uint8Array | null {
    const gzip = this.#server.gzip;
    if (this.head.encoding === "" || gzip === null) {
      this.fail(GrpcStatus.Internal, "grpc: compressed flag set with identity or empty encoding");
      return null;
    }
    try {
      const inflated = gzip.inflate(view, this.maxMessageBytes);
      if (inflated !== null) return inflated;
      this.#http.countLimit("message_size");
      this.fail(
        GrpcStatus.ResourceExhausted,
        `grpc: received message after decompression larger than max ${this.maxMessageBytes}`,
      );
    } catch (error) {
      const text = messageOf(error);
      this.fail(GrpcStatus.Internal, `grpc: failed to decompress the received message: ${text}`);
    }
    return null;
  }

  /** Handles the client's half-close. */
  #onRequestEnd(): void {
    if (this.isMidMessage) {
      this.#reader?.drop();
      this.fail(GrpcStatus.Internal, "unexpected EOF");
    } else if (this.route.isBidi) {
      this.#tellHalfClose();
    } else if (this.#request === null) {
      this.fail(
        GrpcStatus.Internal,
        "cardinality violation: received no request message from non-client-streaming RPC",
      );
    } else {
      const request = this.#request;
      this.#request = null;
      this.#http.chargeInbound(this, -request.length);
      this.#server.handlers.dispatch(this, request, true);
    }
  }

  /** Calls the handler of a unary or server-streaming call. */
  run(request: Uint8Array): void {
    this.isHandedOn = true;
    const isNoted = this.route.isUnary && this.#server.slowCallMs !== Number.POSITIVE_INFINITY;
    if (isNoted) {
      this.#noted = request;
      this.#notedBytes = request.length;
    }
    try {
      if (this.route.isUnary) this.route.unaryHandler!(request, this);
      else this.route.serverStreamHandler!(request, this);
    } catch (error) {
      this.#onHandlerError(error);
    }
    // Copy the request, because the view becomes invalid when this method returns and the call may
    // last much longer.
    if (!isNoted || !this.isOpen) return;
    const isLong = request.length > MAX_NOTED_REQUEST_BYTES;
    const start = isLong ? request.subarray(0, MAX_NOTED_REQUEST_BYTES) : request;
    // A handler that listens for cancellation may wait indefinitely, and must not retain a slab.
    this.#noted = this.#callbacks === null ? notedRequests.copy(start) : start.slice();
  }

  #onHandlerError(error: unknown): void {
    this.#server.reportHandlerError(this.route.path, error);
    this.fail(GrpcStatus.Internal, "internal error");
    this.releaseSlot();
  }

  // ---- Reading on streaming calls.

  onMessage(callback: (message: Uint8Array) => void): void {
    const callbacks = this.#callbacksOfCall;
    callbacks.message = callback;
    if (callbacks.inbox.length > 0) this.#drainInbox();
  }

  onHalfClose(callback: () => void): void {
    this.#callbacksOfCall.halfClose = callback;
    if (this.remoteClosed) this.#tellHalfClose();
  }

  markMessageCheap(): void {
    this.#http.discountFrame();
  }

  pauseReading(): void {
    this.isPaused = true;
  }

  resumeReading(): void {
    this.isPaused = false;
    this.#drainInbox();
    if (this.isOpen) this.#http.credit.grantStream(this);
  }

  #deliver(message: Uint8Array, isOwned: boolean): void {
    const callbacks = this.#callbacksOfCall;
    if (
      callbacks.message !== null &&
      !this.isPaused &&
      !callbacks.isDelivering &&
      callbacks.inbox.length === 0
    ) {
      callbacks.isDelivering = true;
      try {
        callbacks.message(message);
      } catch (error) {
        this.#onHandlerError(error);
      }
      callbacks.isDelivering = false;
      return;
    }
    callbacks.inbox.push(isOwned ? message : message.slice());
    this.receiveHeld += message.length;
    this.#http.chargeInbound(this, message.length);
  }

  #drainInbox(): void {
    const callbacks = this.#callbacks;
    if (callbacks === null || callbacks.isDelivering || callbacks.message === null) return;
    callbacks.isDelivering = true;
    let taken = 0;
    while (taken < callbacks.inbox.length && this.isOpen && !this.isPaused) {
      const message = callbacks.inbox[taken++]!;
      this.receiveHeld -= message.length;
      this.#http.chargeInbound(this, -message.length);
      try {
        callbacks.message(message);
      } catch (error) {
        this.#onHandlerError(error);
      }
    }
    callbacks.inbox.splice(0, taken);
    callbacks.isDelivering = false;
    if (callbacks.inbox.length === 0 && this.remoteClosed && this.isOpen) this.#tellHalfClose();
  }

  #tellHalfClose(): void {
    const callbacks = this.#callbacks;
    if (
      callbacks === null ||
      callbacks.wasHalfCloseReported ||
      callbacks.halfClose === null ||
      callbacks.inbox.length > 0
    ) {
      return;
    }
    callbacks.wasHalfCloseReported = true;
    try {
      callbacks.halfClose();
    } catch (error) {
      this.#onHandlerError(error);
    }
  }

  // ---- Responses.

  respond(message: Uint8Array): void {
    this.respondJoined(EMPTY_BYTES, message.length > LONG_BODY_BYTES ? message.slice() : message);
  }

  respondJoined(head: Uint8Array, body: Uint8Array): void {
    if (!this.isOpen) {
      this.releaseSlot();
      return;
    }
    const length = head.length + body.length;
    if (!this.#isSendable(length)) return;
    this.#countSent(length);
    this.#finish(GrpcStatus.OK, body, length);
    if (body.length > LONG_BODY_BYTES) {
      this.#sendHeaders();
      this.#server.responses.long(this, head, body);
    } else if (!this.#headersSent && !this.#usesGzip) {
      this.#headersSent = true;
      this.#server.responses.whole(this, head, body);
    } else {
      this.#write(head, body);
      this.#server.responses.finishOk(this);
    }
    this.releaseSlot();
  }

  copiesBody(sizeBytes: number): boolean {
    return sizeBytes <= LONG_BODY_BYTES;
  }

  respondInParts(messageBytes: number): void {
    if (!this.isOpen) return;
    assert(messageBytes > 0, "an empty message has no parts");
    if (!this.#isSendable(messageBytes)) return;
    this.#countSent(messageBytes);
    this.#sendHeaders();
    this.#awaitedBytes = messageBytes;
    // The message is never compressed, because its length must be sent before its parts are
    // available.
    this.#http.sending.raw(this, messagePrefix(false, messageBytes));
  }

  respondPart(part: Uint8Array): boolean {
    if (!this.isOpen) return false;
    assert(part.length <= this.#awaitedBytes, "a message got more parts than it has bytes");
    this.#awaitedBytes -= part.length;
    if (this.#awaitedBytes > 0) this.#http.sending.lend(this, part);
    else this.#http.sending.raw(this, part);
    if (!this.isOpen) return false;
    if (this.#awaitedBytes > 0) return this.#http.sending.hasCapacity(this);
    this.#finish(GrpcStatus.OK);
    this.#server.responses.finishOk(this);
    this.releaseSlot();
    return false;
  }

  send(message: Uint8Array): boolean {
    return this.sendJoined(EMPTY_BYTES, message);
  }

  sendJoined(head: Uint8Array, body: Uint8Array, isHeadImmutable = false): boolean {
    if (!this.isOpen) return false;
    const length = head.length + body.length;
    if (!this.#isSendable(length)) return false;
    this.#countSent(length);
    if (isHeadImmutable && head.length > LONG_BODY_BYTES && !this.#usesGzip) {
      this.#sendHeaders();
      this.#http.sending.shared(this, messagePrefix(false, length), head, body);
    } else this.#write(head, body);
    return this.isOpen && this.#http.sending.hasCapacity(this);
  }

  onDrain(callback: () => void): void {
    this.#callbacksOfCall.drain = callback;
  }

  get bufferedBytes(): number {
    return this.outbox === null ? 0 : this.outbox.length;
  }

  end(): void {
    if (this.isOpen) {
      this.#finish(GrpcStatus.OK);
      this.#sendHeaders();
      this.#server.responses.finishOk(this);
    }
    this.releaseSlot();
  }

  fail(status: number, message: string, detail?: string): void {
    if (this.isOpen) {
      this.#finish(status);
      this.#sendFailure(status, message, detail);
    }
    this.releaseSlot();
  }

  suspendClient(durationMs: number): void {
    this.#server.suspendClient(durationMs);
  }

  /**
   * Sends a failure status, or resets the stream if a message is incomplete. Trailers would end the
   * stream normally in the middle of that message.
   */
  #sendFailure(status: number, message: string, detail?: string): void {
    if (this.#awaitedBytes === 0) {
      const headersSent = this.#headersSent;
      this.#server.responses.finishFailed(this, { status, message, detail, headersSent });
    } else if (!this.#http.isEnded && !this.isGone) {
      const isCanceled = status === GrpcStatus.DeadlineExceeded || status === GrpcStatus.Canceled;
      this.#http.resetStream(this, isCanceled ? ErrorCode.CANCEL : ErrorCode.INTERNAL_ERROR);
    }
  }

  #isSendable(length: number): boolean {
    const max = this.#http.limits.maxSendMessageBytes;
    if (length <= max) return true;
    this.fail(
      GrpcStatus.ResourceExhausted,
      `grpc: trying to send message larger than max (${length} vs. ${max})`,
    );
    return false;
  }

  #countSent(length: number): void {
    this.route.messagesSent++;
    const counters = this.#http.counters;
    counters.messagesSent++;
    counters.messageBytesSent += length;
  }

  get #usesGzip(): boolean {
    const { acceptsGzip, encoding } = this.head;
    return acceptsGzip && encoding === "gzip" && this.#server.gzip !== null;
  }

  #write(head: Uint8Array, body: Uint8Array): void {
    this.#sendHeaders();
    const { responses, gzip } = this.#server;
    if (gzip !== null && this.#usesGzip) {
      const joined = head.length === 0 ? body : concatBytes([head, body]);
      responses.message(this, true, EMPTY_BYTES, gzip.deflate(joined));
    } else {
      responses.message(this, false, head, body);
    }
  }

  #sendHeaders(): void {
    if (this.#headersSent) return;
    this.#headersSent = true;
    this.#server.responses.headers(this, this.#usesGzip);
  }

  // ---- Completion.

  /** Records the call's completion and releases its resources. Queued output is kept. */
  #finish(status: number, response: Uint8Array | null = null, responseBytes = 0): void {
    this.isOpen = false;
    if (this.#deadline !== null) {
      this.#http.wheel.stop(this.#deadline);
      this.#deadline = null;
    }
    this.#dropRequest();
    // The handler may reuse the buffer of its last part for another client's response.
    this.outbox?.endLoan();
    this.route.handled[status < this.route.handled.length ? status : GrpcStatus.Unknown]!++;
    if (this.#server.measuresCalls) {
      const { path, isUnary } = this.route;
      const durationMs = this.#server.clockMs() - this.#startedMs;
      this.#server.reportCallEnd(path, status, durationMs);
      if (isUnary && durationMs > this.#server.slowCallMs) {
        const [request, requestBytes] = [this.#noted, this.#notedBytes];
        const call = { path, durationMs, request, requestBytes, response, responseBytes };
        this.#server.reportSlowCall(call);
      }
      this.#noted = null;
    }
  }

  #dropRequest(): void {
    this.#reader?.drop();
    if (!this.isHandedOn) this.#server.handlers.dequeue(this);
    if (this.#request !== null) {
      this.#http.chargeInbound(this, -this.#request.length);
      this.#request = null;
    }
    const callbacks = this.#callbacks;
    if (callbacks === null) return;
    callbacks.message = null;
    callbacks.halfClose = null;
    callbacks.drain = null;
    for (const message of callbacks.inbox) {
      this.receiveHeld -= message.length;
      this.#http.chargeInbound(this, -message.length);
    }
    callbacks.inbox.length = 0;
  }

  /** Finishes the call without a response from its handler. */
  #cancel(reason: CancelReason): void {
    if (!this.isOpen) return;
    this.#finish(reason === "deadline" ? GrpcStatus.DeadlineExceeded : GrpcStatus.Canceled);
    const callback = this.#callbacks?.cancel ?? null;
    this.canceledMs = this.#http.nowMs;
    if (callback === null) {
      if (this.holdsSlot) this.#server.handlers.hold(this);
      return;
    }
    this.#callbacks!.cancel = null;
    try {
      callback(reason);
    } catch (error) {
      this.#server.reportHandlerError(this.route.path, error);
    }
    this.releaseSlot();
  }

  releaseSlot(): void {
    if (!this.holdsSlot) return;
    this.holdsSlot = false;
    this.#server.handlers.release();
  }

  onDeadline(nowMs: number): void {
    if (!this.isOpen) return;
    this.#http.setNow(nowMs);
    this.#cancel("deadline");
    this.#sendFailure(GrpcStatus.DeadlineExceeded, "context deadline exceeded");
  }

  override onAborted(_code: number, reason: string | null): void {
    this.#cancel(reason === null ? "canceled" : "closed");
  }

  override onRoom(): void {
    const drain = this.#callbacks?.drain ?? null;
    if (drain === null || !this.isOpen) return;
    try {
      drain();
    } catch (error) {
      this.#onHandlerError(error);
    }
  }

  override giveUp(shortOf: "memory" | "time"): void {
    if (shortOf === "time") {
      this.fail(GrpcStatus.DeadlineExceeded, "request not completed in time");
    } else {
      this.fail(GrpcStatus.ResourceExhausted, "connection holds too many incomplete requests");
    }
  }
}
