/**
 * One call through the JSON gateway. The handler sees the same UnaryCall or StreamCall as with
 * gRPC, and the client sees one HTTP request and response. docs/spec/http.md 5 to 9 and 11.
 *
 * The call is created when the headers arrive. The handler runs once the first request message is
 * complete, so a malformed request never reaches the handler. The call finishes exactly once, by
 * response, failure, deadline or client disconnect. After that, `isOpen` is false and all methods
 * are no-ops. Gateway calls are counted in their route's statistics, like gRPC calls.
 *
 * Deliberate difference from etcd: a bidirectional call whose first value is malformed or missing
 * gets a 400 response, whereas etcd never responds.
 */

import {
  type Clock,
  concatBytes,
  EMPTY_BYTES,
  type Requester,
  Scheduler,
  type TimerHandle,
  type Timers,
} from "@kvorum/base";
import type { CancelReason, Peer, Route, SlowCall, StreamCall, UnaryCall } from "@kvorum/http2";
import { GrpcStatus, type MethodDescriptor } from "@kvorum/proto";
import { GatewayPeer } from "../auth/gateway-peer.ts";
import type { HttpExchange } from "../http/exchange.ts";
import type { HttpBuffers } from "../http/http-buffers.ts";
import type { IncompleteRequests } from "../http/incomplete-requests.ts";
import { OutputStall } from "../http/output-stall.ts";
import { UnsentOutput } from "../http/unsent-output.ts";
import { Upload } from "../http/upload.ts";
import { ChunkJoiner, type JoinBudget } from "./chunk-joiner.ts";
import { droppedIfLast, droppedWithClient } from "./gateway-routes.ts";
import { JsonBody, JsonTooLargeError } from "./json-body.ts";
import { JsonParts, jsonChunks } from "./json-parts.ts";
import { JsonSyntaxError } from "./json-scanner.ts";
import { JsonMappingError, jsonToProto } from "./json-to-proto.ts";
import type { GatewayLimits } from "./limits.ts";
import { escapeForStream, protoToJson } from "./proto-to-json.ts";
import { errorBody, errorLine, headerText, httpStatusOf } from "./status-response.ts";
import { type TextChunk, TextOutput } from "./text-output.ts";

export interface CallOptions {
  readonly exchange: HttpExchange;
  readonly route: Route;
  readonly method: MethodDescriptor;
  readonly metadata: ReadonlyMap<string, string>;
  readonly certificateUser: string | null;
  readonly deadlineMs: number | null;
  readonly limits: GatewayLimits;
  readonly incomplete: IncompleteRequests;
  readonly buffers: HttpBuffers;
  readonly joinBudget: JoinBudget;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly observer: CallObserver;
}

/** Receives the gateway's statistics and rare events. Observers must not throw. */
export interface CallObserver {
  /** Reports the protobuf size of a received or sent message. */
  messageReceived(sizeBytes: number): void;
  messageSent(sizeBytes: number): void;
  callEnded(path: string, status: number, durationMs: number): void;
  /** Reports a finished unary call with the details needed for slow-call reporting. */
  unaryCallEnded(call: SlowCall): void;
  handlerFailed(path: string, error: unknown): void;
}

type Phase =
  /** No complete request message yet. */
  | "reading"
  /** The handler has been called. In a bidirectional call, the handler is still running. */
  | "running"
  | "over";

export class GatewayCall implements UnaryCall, StreamCall {
  readonly path: string;
  readonly deadlineMs: number | null;
  readonly peer: Peer;
  readonly #options: CallOptions;
  readonly #body: JsonBody;
  readonly #isUnary: boolean;
  readonly #isBidi: boolean;
  readonly #startedMs: number;
  #phase: Phase = "reading";
  #request: Uint8Array | null = null;
  readonly #upload: Upload;
  /** See `BodyReader.onPartialChunk`. */
  #partialBytes = 0;
  #wasDeferred = false;
  #hasBegun = false;
  #isBodyComplete = false;
  #isHalfClosed = false;
  /** Body bytes read since the last yield to the event loop. */
  #turnBytes = 0;
  #isReadingPaused = false;
  /** True while reading the body is deferred to the next event-loop iteration. */
  #isTurnAwaited = false;
  #isDelivering = false;
  /** True if the last send() returned false because of backpressure. */
  #isHandlerWaiting = false;
  readonly #output: TextOutput;
  readonly #unsent: UnsentOutput;
  #deadline: TimerHandle | null = null;
  readonly #stall: OutputStall;
  #bodyStall: TimerHandle | null = null;
  /** JSON encoder for a response that is sent in parts. */
  #parts: JsonParts | null = null;
  #joiner: ChunkJoiner | null = null;
  #awaitedBytes = 0;
  #onCancel: ((reason: CancelReason) => void) | null = null;
  #onMessage: ((message: Uint8Array) => void) | null = null;
  #onHalfClose: (() => void) | null = null;
  #onDrain: (() => void) | null = null;

  constructor(options: CallOptions) {
    const { exchange, route, deadlineMs, limits, clock, timers } = options;
    this.#options = options;
    this.path = route.path;
    this.deadlineMs = deadlineMs;
    this.peer = new GatewayPeer(exchange.remoteAddress, options.certificateUser);
    this.#body = new JsonBody(limits.maxJsonValueBytes);
    this.#isUnary = route.isUnary;
    this.#isBidi = route.isBidi;
    this.#startedMs = clock.monotonicMs();
    this.#stall = new OutputStall({ exchange, timers, limitMs: limits.outputStallTimeoutMs });
    this.#unsent = new UnsentOutput(exchange, options.buffers.responses, () => this.#output.stop());
    this.#output = new TextOutput({
      exchange,
      scheduler: Scheduler.of(options),
      onFull: () => {
        this.#stall.watch();
        this.#unsent.update();
      },
      onIdle: () => this.#roomIsBack(),
    });
    this.#upload = new Upload({
      exchange,
      buffers: options.buffers,
      timers,
      ceiling: options.incomplete,
      maxBytes: limits.maxJsonValueBytes,
      pause: () => {
        this.#stopWatchingBody();
        exchange.pauseBody(true);
      },
      resume: () => {
        this.#watchBody();
        this.#resumeBody();
      },
      evict: () => {
        const hasPartialChunk = this.#partialBytes > 0;
        this.#breakOff(GrpcStatus.ResourceExhausted, "server holds too many incomplete requests");
        // A WebSocket would keep the partial message until the client completes the closing handshake.
        if (hasPartialChunk) exchange.destroy();
      },
    });
    route.started++;
    // A half-close is indistinguishable from a disconnect.
    if (!droppedIfLast.has(route.path))
      exchange.respondsAfterHalfClose = route.isUnary && !droppedWithClient.has(route.path);
    exchange.isWatch = route.path === WATCH_PATH;
    exchange.onGone(() => this.#cancel("closed"));
    exchange.onDrain(() => this.#drained());
    if (deadlineMs !== null) {
      this.#deadline = timers.after(deadlineMs, () => this.#expire());
    }
  }

  /** Starts reading the request. */
  start(): void {
    this.#watchBody();
    this.#options.exchange.readBody({
      onChunk: (chunk) => {
        if (this.#phase === "over" || this.#request !== null) return;
        this.#watchBody();
        this.#upload.progress += chunk.length;
        this.#paceBody(chunk.length);
        this.#body.push(chunk);
        this.#read();
      },
      onPartialChunk: (bytes) => {
        if (this.#phase === "over" || bytes === this.#partialBytes) return;
        this.#upload.progress += Math.max(0, bytes - this.#partialBytes);
        this.#partialBytes = bytes;
        this.#bookIncomplete();
      },
      onEnd: () => {
        this.#isBodyComplete = true;
        this.#stopWatchingBody();
        if (this.#phase === "over") return;
        this.#body.end();
        this.#read();
      },
    });
  }

  /**
   * Yields to the event loop periodically while a long body is read. The body may already be fully
   * buffered.
   */
  #paceBody(chunkBytes: number): void {
    this.#turnBytes += chunkBytes;
    if (this.#turnBytes < BODY_TURN_BYTES) return;
    this.#turnBytes = 0;
    this.#readOnInNextTurn();
  }

  #readOnInNextTurn(): void {
    if (this.#isTurnAwaited) return;
    this.#isTurnAwaited = true;
    this.#options.exchange.pauseBody();
    this.#options.timers.soon(() => {
      this.#isTurnAwaited = false;
      if (this.#phase !== "over") this.#read();
      this.#resumeBody();
    });
  }

  /**
   * Resumes reading the body. This is needed even after the call has finished, because the next
   * request on the connection cannot be read until this body has been consumed.
   */
  #resumeBody(): void {
    if (this.#isReadingPaused || this.#isTurnAwaited || this.#upload.isWaiting) return;
    this.#options.exchange.resumeBody();
  }

  get isOpen(): boolean {
    return this.#phase !== "over";
  }

  get requester(): Requester {
    return this.#options.exchange;
  }

  get bufferedBytes(): number {
    return this.#options.exchange.bufferedBytes;
  }

  metadata(name: string): string | undefined {
    return this.#options.metadata.get(name);
  }

  markDeferred(): void {
    this.#options.exchange.respondsAfterHalfClose = false;
  }

  onCancel(callback: (reason: CancelReason) => void): void {
    this.#onCancel = callback;
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.#onMessage = callback;
  }

  onHalfClose(callback: () => void): void {
    this.#onHalfClose = callback;
  }

  onDrain(callback: () => void): void {
    this.#onDrain = callback;
  }

  pauseReading(): void {
    this.#isReadingPaused = true;
    this.#options.exchange.pauseBody();
  }

  resumeReading(): void {
    if (!this.#isReadingPaused) return;
    this.#isReadingPaused = false;
    this.#resumeBody();
    // Deliver the messages that were buffered before the pause, unless the handler is still
    // processing a message.
    if (!this.#isDelivering) this.#read();
  }

  hasCapacity(messageBytes: number): boolean {
    return this.#options.buffers.responses.admits(this.#unsent, {
      kind: "event",
      bytes: messageBytes,
    });
  }

  defersResponse(messageBytes: number, retry: () => void): boolean {
    const budget = this.#options.buffers.responses;
    const message = { kind: "sized", bytes: messageBytes } as const;
    if (this.#wasDeferred || budget.admits(this.#unsent, message)) {
      this.#unsent.reserve(messageBytes);
      return false;
    }
    this.#wasDeferred = true;
    budget.wait(this.#unsent, message, () => {
      if (this.isOpen) this.#callHandler(retry);
    });
    return true;
  }

  respond(message: Uint8Array): void {
    const isLarge = message.length > LARGE_MESSAGE_BYTES;
    this.respondJoined(EMPTY_BYTES, isLarge ? message.slice() : message);
  }

  respondJoined(head: Uint8Array, body: Uint8Array): void {
    if (this.#phase === "over") return;
    const { exchange, method } = this.#options;
    const sizeBytes = head.length + body.length;
    this.#countSent(sizeBytes);
    this.#finish(GrpcStatus.OK, body, sizeBytes);
    if (sizeBytes <= LARGE_MESSAGE_BYTES) {
      setSuccessHeaders(exchange);
      const json = protoToJson(method.response, joined(head, body));
      exchange.respond(200, json, { isChunked: acceptsTrailers(exchange) });
      this.#unsent.update();
      return;
    }
    this.#beginLongResponse(sizeBytes);
    this.#output.write(
      this.#accounted(
        this.#joiner!.end(jsonChunks(method.response, body, head)),
        MESSAGE_COPIES * sizeBytes,
      ),
    );
    this.#output.end();
  }

  respondInParts(messageBytes: number): void {
    if (this.#phase === "over") return;
    this.#countSent(messageBytes);
    // The response is ready. The deadline does not cover the time the client takes to read it.
    this.#stopDeadline();
    this.#awaitedBytes = messageBytes;
    this.#parts = new JsonParts(this.#options.method.response);
    this.#beginLongResponse(messageBytes);
  }

  #beginLongResponse(messageBytes: number): void {
    const { exchange, limits, joinBudget } = this.#options;
    // The JSON is larger than the message.
    const mayJoin = exchange.hasChunks === true && messageBytes <= limits.maxChunkBytes;
    this.#joiner = new ChunkJoiner(mayJoin ? limits.maxChunkBytes : 0, joinBudget);
    this.#begin();
  }

  respondPart(part: Uint8Array): boolean {
    if (this.#phase === "over") return false;
    this.#awaitedBytes -= part.length;
    // Copy the part, because it may be converted to JSON after the handler has reused its memory.
    const chunks = this.#parts!.add(new Uint8Array(part));
    const hasCapacity = this.#output.write(this.#accounted(this.#joiner!.add(chunks), part.length));
    if (this.#awaitedBytes === 0) {
      this.#finish(GrpcStatus.OK);
      this.#output.write(this.#joiner!.end(this.#parts!.end()));
      this.#output.end();
      return false;
    }
    this.#isHandlerWaiting = !hasCapacity;
    return hasCapacity;
  }

  send(message: Uint8Array): boolean {
    return this.sendJoined(EMPTY_BYTES, message);
  }

  sendJoined(head: Uint8Array, body: Uint8Array): boolean {
    if (this.#phase === "over") return true;
    const { response } = this.#options.method;
    const sizeBytes = head.length + body.length;
    this.#countSent(sizeBytes);
    this.#begin();
    const hasCapacity = this.#output.write(
      sizeBytes <= LARGE_MESSAGE_BYTES
        ? `{"result":${escapeForStream(protoToJson(response, joined(head, body)))}}\n`
        : this.#accounted(this.#longLine(concatBytes([head, body])), MESSAGE_COPIES * sizeBytes),
    );
    this.#isHandlerWaiting = !hasCapacity;
    return hasCapacity;
  }

  /** Counts `bytes` against the memory budget until all `chunks` have been written. */
  #accounted(chunks: Iterable<TextChunk>, bytes: number): Iterable<TextChunk> {
    const unsent = this.#unsent;
    unsent.update(bytes);
    return (function* () {
      yield* chunks;
      unsent.update(-bytes);
    })();
  }

  #longLine(message: Uint8Array): Iterable<TextChunk> {
    const { exchange, limits, method } = this.#options;
    const chunks = lineChunks(jsonChunks(method.response, message));
    if (this.path !== WATCH_PATH || exchange.hasChunks !== true) return chunks;
    return new ChunkJoiner(limits.maxChunkBytes).end(chunks);
  }

  end(): void {
    if (this.#phase === "over") return;
    this.#begin();
    this.#finish(GrpcStatus.OK);
    this.#output.end();
  }

  fail(status: number, message: string, detail?: string): void {
    if (this.#phase === "over") return;
    if (detail !== undefined && !this.#hasBegun) {
      this.#options.exchange.setHeader("Kvorum-Error-Detail", headerText(detail));
    }
    this.#finish(status);
    this.#respondFailure(status, message);
  }

  /** Delivers buffered request messages unless the handler has paused reading. */
  #read(): void {
    this.#isDelivering = true;
    try {
      if (this.#isBidi) this.#readStream();
      else this.#readRequest();
    } catch (error) {
      this.#reject(error);
    } finally {
      this.#isDelivering = false;
    }
    this.#bookIncomplete();
  }

  /** Updates the memory accounted to this call's incomplete request. */
  #bookIncomplete(): void {
    // A unary call's message is held until the end of the body.
    const messageBytes = this.#phase === "reading" ? (this.#request?.length ?? 0) : 0;
    const bytes = this.#body.heldBytes + this.#partialBytes + messageBytes;
    // A running stream may hold complete messages that its handler has not taken yet.
    const isBacklog = this.#phase === "running" && this.#body.hasUnscanned;
    this.#upload.hold(bytes, !isBacklog && !this.#isReadingPaused);
  }

  /**
   * Reads the request message of a call that is not client-streaming. The rest of the body is
   * ignored.
   */
  #readRequest(): void {
    if (this.#request === null) {
      const value = this.#body.next();
      if (value !== null) this.#request = this.#toMessage(value);
    }
    const mayRun = this.#isBodyComplete || this.#options.exchange.isConversation;
    // An empty body is treated as an empty message. On a WebSocket, however, an empty body only
    // means that the client has not sent anything yet.
    if (this.#isBodyComplete) this.#request ??= this.#toMessage(EMPTY_OBJECT);
    if (this.#request === null || !mayRun || this.#phase !== "reading") return;
    this.#stopWatchingBody();
    this.#phase = "running";
    // Drop trailing bytes such as a newline, so that a running call is not evicted as incomplete.
    this.#body.drop();
    this.#countReceived(this.#request.length);
    this.#upload.complete(() => {
      if (this.isOpen) this.#runHandler(this.#request!);
    });
  }

  #readStream(): void {
    for (let count = 0; this.#phase !== "over" && !this.#isReadingPaused; count++) {
      // One body chunk may hold thousands of short messages.
      if (count === MESSAGES_PER_TURN) {
        this.#readOnInNextTurn();
        return;
      }
      const value = this.#body.next();
      if (value === null) break;
      const message = this.#toMessage(value);
      if (this.#phase === "reading") {
        this.#phase = "running";
        this.#stopWatchingBody();
        this.#runHandler(EMPTY_BYTES);
        if (!this.isOpen) return;
      }
      this.#countReceived(message.length);
      this.#callHandler(() => this.#onMessage?.(message));
    }
    if (this.#isBodyComplete && this.isOpen && !this.#isReadingPaused) this.#halfClose();
  }

  #halfClose(): void {
    if (this.#phase === "reading") throw new JsonSyntaxError("unexpected EOF");
    if (this.#isHalfClosed) return;
    this.#isHalfClosed = true;
    this.#callHandler(() => this.#onHalfClose?.());
  }

  #toMessage(value: Uint8Array): Uint8Array {
    const message = jsonToProto(this.#options.method.request, value);
    const max = this.#options.limits.maxReceiveMessageBytes;
    if (message.length > max) throw new MessageTooLargeError(message.length, max);
    return message;
  }

  /** Handles a request that cannot be decoded. */
  #reject(error: unknown): void {
    if (error instanceof MessageTooLargeError) {
      this.#breakOff(GrpcStatus.ResourceExhausted, error.message);
    } else if (error instanceof JsonTooLargeError) {
      const { maxJsonValueBytes } = this.#options.limits;
      const { message } = new MessageTooLargeError(error.sizeBytes, maxJsonValueBytes);
      this.#breakOff(GrpcStatus.ResourceExhausted, message);
    } else if (error instanceof JsonSyntaxError || error instanceof JsonMappingError) {
      if (this.#phase === "running" && this.#isBidi) {
        // Once a stream has started, a malformed value is treated as the end of the request stream.
        this.#isBodyComplete = true;
        this.#request = EMPTY_BYTES;
        this.#halfClose();
      } else {
        this.fail(GrpcStatus.InvalidArgument, error.message);
      }
    } else {
      throw error;
    }
  }

  /**
   * Fails the call because of a problem with its request messages, and notifies the handler if it
   * is running.
   */
  #breakOff(status: number, message: string): void {
    const cancel = this.#onCancel;
    this.fail(status, message);
    this.#tell(cancel, "closed");
  }

  #runHandler(request: Uint8Array): void {
    const { route } = this.#options;
    this.#callHandler(() => {
      if (route.unaryHandler !== null) route.unaryHandler(request, this);
      else if (route.serverStreamHandler !== null) route.serverStreamHandler(request, this);
      else route.bidiStreamHandler?.(this);
    });
  }

  #callHandler(call: () => void): void {
    try {
      call();
    } catch (error) {
      this.#options.observer.handlerFailed(this.path, error);
      this.fail(GrpcStatus.Internal, "internal error");
    }
  }

  #begin(): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    setSuccessHeaders(this.#options.exchange);
    this.#options.exchange.begin(200);
  }

  #respondFailure(status: number, message: string): void {
    const { exchange } = this.#options;
    if (this.#hasBegun && this.#isUnary) {
      // Abort the connection, so that the client does not mistake a truncated message for a
      // complete one.
      exchange.destroy();
      return;
    }
    if (this.#hasBegun) {
      this.#output.write(errorLine(status, message));
      this.#output.end();
      return;
    }
    if (status === GrpcStatus.Unauthenticated) {
      exchange.setHeader("Www-Authenticate", headerText(message));
    }
    exchange.setHeader("Content-Type", "application/json");
    const body = this.#isUnary ? errorBody(status, message) : errorLine(status, message);
    exchange.respond(httpStatusOf(status), body);
  }

  #drained(): void {
    this.#stall.stop();
    this.#output.drained();
  }

  #roomIsBack(): void {
    if (!this.#isHandlerWaiting) return;
    this.#isHandlerWaiting = false;
    if (this.isOpen) this.#callHandler(() => this.#onDrain?.());
  }

  #expire(): void {
    this.#deadline = null;
    if (this.#phase === "over") return;
    const cancel = this.#onCancel;
    this.#finish(GrpcStatus.DeadlineExceeded);
    this.#tell(cancel, "deadline");
    this.#respondFailure(GrpcStatus.DeadlineExceeded, "context deadline exceeded");
  }

  /** Handles a client disconnect. */
  #cancel(reason: CancelReason): void {
    this.#stall.stop();
    this.#unsent.close();
    this.#output.stop();
    this.#joiner?.release();
    if (this.#phase === "over") return;
    const cancel = this.#onCancel;
    this.#finish(GrpcStatus.Canceled);
    this.#tell(cancel, reason);
  }

  #tell(cancel: ((reason: CancelReason) => void) | null, reason: CancelReason): void {
    try {
      cancel?.(reason);
    } catch (error) {
      this.#options.observer.handlerFailed(this.path, error);
    }
  }

  /**
   * Records the call's completion. The stall timer keeps running, because queued output must still
   * be sent.
   */
  #finish(status: number, response: Uint8Array | null = null, responseBytes = 0): void {
    const { route, clock, observer } = this.#options;
    this.#phase = "over";
    this.#unsent.reserve(0);
    this.#partialBytes = 0;
    this.#body.drop();
    this.#bookIncomplete();
    this.#stopDeadline();
    this.#stopWatchingBody();
    this.#onCancel = null;
    this.#onMessage = null;
    this.#onHalfClose = null;
    this.#onDrain = null;
    if (this.#isReadingPaused) {
      this.#isReadingPaused = false;
      this.#resumeBody();
    }
    const known = status >= 0 && status < route.handled.length ? status : GrpcStatus.Unknown;
    route.handled[known]!++;
    const durationMs = clock.monotonicMs() - this.#startedMs;
    observer.callEnded(this.path, known, durationMs);
    const [request, requestBytes] = [this.#request, this.#request?.length ?? 0];
    // Release the request, because the client may keep sending its body for a long time.
    this.#request = null;
    if (!this.#isUnary) return;
    const call = { path: this.path, address: this.peer.address, durationMs };
    observer.unaryCallEnded({ ...call, request, requestBytes, response, responseBytes });
  }

  #stopDeadline(): void {
    this.#deadline?.cancel();
    this.#deadline = null;
  }

  /** Starts or restarts the stall timer for a body whose message is still incomplete. */
  #watchBody(): void {
    this.#stopWatchingBody();
    const { exchange, limits, timers } = this.#options;
    if (exchange.isConversation || this.#phase !== "reading" || this.#upload.isWaiting) return;
    this.#bodyStall = timers.after(limits.bodyStallTimeoutMs, () => {
      this.#bodyStall = null;
      exchange.destroy();
    });
  }

  #stopWatchingBody(): void {
    this.#bodyStall?.cancel();
    this.#bodyStall = null;
  }

  #countReceived(sizeBytes: number): void {
    this.#options.route.messagesReceived++;
    this.#options.observer.messageReceived(sizeBytes);
  }

  #countSent(sizeBytes: number): void {
    this.#options.route.messagesSent++;
    this.#options.observer.messageSent(sizeBytes);
  }
}

/** Thrown if a message exceeds the size limit. Uses grpc-go's error message. */
class MessageTooLargeError extends Error {
  override readonly name = "MessageTooLargeError";

  constructor(sizeBytes: number, maxBytes: number) {
    super(`grpc: received message larger than max (${sizeBytes} vs. ${maxBytes})`);
  }
}

const WATCH_PATH = "/etcdserverpb.Watch/Watch";
/** Messages larger than this are converted to JSON in chunks. */
const LARGE_MESSAGE_BYTES = 256 * 1024;
/** A large message is in memory as protobuf and as JSON. */
const MESSAGE_COPIES = 2;
/** Yield to the event loop after this many stream messages or body bytes. */
const MESSAGES_PER_TURN = 64;
const BODY_TURN_BYTES = 128 * 1024;
const EMPTY_OBJECT: Uint8Array = Buffer.from("{}");

function joined(head: Uint8Array, body: Uint8Array): Uint8Array {
  if (head.length === 0) return body;
  return body.length === 0 ? head : concatBytes([head, body]);
}

/** Wraps JSON chunks as one line of a streaming response. */
function* lineChunks(chunks: Iterable<string>): Generator<string, void> {
  yield '{"result":';
  for (const chunk of chunks) yield escapeForStream(chunk);
  yield "}\n";
}

function setSuccessHeaders(exchange: HttpExchange): void {
  exchange.setHeader("Content-Type", "application/json");
  exchange.setHeader("Grpc-Metadata-Content-Type", "application/grpc");
}

function acceptsTrailers(exchange: HttpExchange): boolean {
  return /(^|[ ,])trailers($|[ ,;])/i.test(exchange.header("te") ?? "");
}
