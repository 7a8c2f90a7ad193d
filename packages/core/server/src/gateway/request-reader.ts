/**
 * Reads the body of a gateway call, and delivers its JSON values as protobuf messages. It also
 * accounts for the memory of an incomplete message, and disconnects a client that stalls.
 *
 * Deliberate difference from etcd: a bidirectional call whose first value is malformed or missing
 * gets a 400 response, whereas etcd never responds.
 */

import { EMPTY_BYTES, type TimerHandle } from "@kvorum/base";
import { GrpcStatus } from "@kvorum/proto";
import { Upload } from "../http/buffers/upload.ts";
import type { CallOptions } from "./call-options.ts";
import { JsonBody, JsonTooLargeError } from "./json-body.ts";
import { JsonSyntaxError } from "./json-scanner.ts";
import { JsonMappingError, jsonToProto } from "./json-to-proto.ts";

/** Yield to the event loop after this many stream messages or body bytes. */
const MESSAGES_PER_TURN = 64;
const BODY_TURN_BYTES = 128 * 1024;
const EMPTY_OBJECT: Uint8Array = Buffer.from("{}");

/** Any of these callbacks may close the reader. */
export interface RequestListener {
  /** The first message is complete. In a bidirectional call, `request` is empty and `onMessage` follows. */
  onStart(request: Uint8Array): void;
  onMessage(message: Uint8Array): void;
  /** A bidirectional call has no further messages. */
  onHalfClose(): void;
  /** The request is malformed, too large or evicted. The listener must call `close`. */
  onError(status: number, message: string): void;
}

type Phase =
  /** No request message is complete yet. */
  | "awaiting-request"
  /** The request has been accepted. Only a bidirectional call has further messages. */
  | "running"
  /** The call has finished, and the rest of the body is discarded. */
  | "closed";

type InputState =
  | "open"
  /** No more input is accepted, but messages may still be buffered. */
  | "complete"
  /** The listener has received every message, and `onHalfClose`. */
  | "half-closed";

/** Why the body is not being read. `Upload` tracks a third reason, which is a wait for memory. */
type Pause =
  /** The handler has called `pauseReading`. */
  | "handler"
  /** Reading continues in the next event-loop iteration. */
  | "yield";

export class RequestReader {
  readonly #options: CallOptions;
  readonly #listener: RequestListener;
  readonly #body: JsonBody;
  readonly #upload: Upload;
  #phase: Phase = "awaiting-request";
  #input: InputState = "open";
  readonly #pauses = new Set<Pause>();
  /** Prevents a handler that resumes reading from receiving the next message reentrantly. */
  #isDelivering = false;
  /** The only message of a call that is not bidirectional. */
  #request: Uint8Array | null = null;
  /** See `BodyReader.onPartialChunk`. */
  #partialBytes = 0;
  /** Body bytes read since the last yield to the event loop. */
  #turnBytes = 0;
  #stall: TimerHandle | null = null;

  constructor(options: CallOptions, listener: RequestListener) {
    const { exchange, limits } = options;
    this.#options = options;
    this.#listener = listener;
    this.#body = new JsonBody(limits.maxJsonValueBytes);
    this.#upload = new Upload({
      exchange,
      buffers: options.buffers,
      timers: options.timers,
      ceiling: options.incomplete,
      maxBytes: limits.maxJsonValueBytes,
      pause: () => {
        this.#stopStallTimer();
        exchange.pauseBody(true);
      },
      resume: () => {
        this.#restartStallTimer();
        this.#resumeBody();
      },
      evict: () => {
        const hasPartialChunk = this.#partialBytes > 0;
        listener.onError(GrpcStatus.ResourceExhausted, "server holds too many incomplete requests");
        // A WebSocket would keep the partial message until the client completes the closing handshake.
        if (hasPartialChunk) exchange.destroy();
      },
    });
  }

  start(): void {
    this.#restartStallTimer();
    this.#options.exchange.readBody({
      onChunk: (chunk) => {
        if (this.#isClosed || this.#input !== "open" || this.#request !== null) return;
        this.#upload.progress += chunk.length;
        if (this.#upload.hasArrived) this.#stopStallTimer();
        else this.#restartStallTimer();
        this.#pace(chunk.length);
        this.#body.push(chunk);
        this.#read();
      },
      onPartialChunk: (bytes) => {
        if (this.#isClosed || bytes === this.#partialBytes) return;
        this.#upload.progress += Math.max(0, bytes - this.#partialBytes);
        this.#partialBytes = bytes;
        this.#account();
      },
      onEnd: () => {
        if (this.#input === "open") this.#input = "complete";
        this.#stopStallTimer();
        if (this.#isClosed) return;
        this.#body.end();
        this.#read();
      },
    });
  }

  /** Stops delivering messages until `resume` is called. */
  pause(): void {
    this.#pauses.add("handler");
    this.#options.exchange.pauseBody();
  }

  resume(): void {
    if (!this.#pauses.delete("handler")) return;
    this.#resumeBody();
    // Deliver the messages that were buffered before the pause, unless the handler is still
    // processing a message.
    if (!this.#isDelivering) this.#read();
  }

  /**
   * Releases all memory, because the client may keep sending its body for a long time. Returns the
   * request message, or null if there is none or the call is bidirectional.
   */
  close(): Uint8Array | null {
    const request = this.#request;
    this.#phase = "closed";
    this.#request = null;
    this.#partialBytes = 0;
    this.#body.drop();
    this.#account();
    this.#stopStallTimer();
    if (this.#pauses.delete("handler")) this.#resumeBody();
    return request;
  }

  get #isClosed(): boolean {
    return this.#phase === "closed";
  }

  get #mayDeliver(): boolean {
    return !this.#isClosed && !this.#pauses.has("handler");
  }

  /**
   * Yields to the event loop periodically while a long body is read. The body may already be fully
   * buffered.
   */
  #pace(chunkBytes: number): void {
    this.#turnBytes += chunkBytes;
    if (this.#turnBytes < BODY_TURN_BYTES) return;
    this.#turnBytes = 0;
    this.#yield();
  }

  #yield(): void {
    if (this.#pauses.has("yield")) return;
    this.#pauses.add("yield");
    this.#options.exchange.pauseBody();
    this.#options.timers.soon(() => {
      this.#pauses.delete("yield");
      if (!this.#isClosed) this.#read();
      this.#resumeBody();
    });
  }

  /**
   * Resumes reading the body. This is needed even after the call has finished, because the next
   * request on the connection cannot be read until this body has been consumed.
   */
  #resumeBody(): void {
    if (this.#pauses.size === 0 && !this.#upload.isWaiting) this.#options.exchange.resumeBody();
  }

  /** Delivers buffered request messages unless the handler has paused reading. */
  #read(): void {
    this.#isDelivering = true;
    try {
      if (this.#options.route.isBidi) this.#readStream();
      else this.#readRequest();
    } catch (error) {
      this.#reject(error);
    } finally {
      this.#isDelivering = false;
    }
    this.#account();
  }

  /** Updates the memory accounted to this call's incomplete request. */
  #account(): void {
    // A unary call's message is held until the end of the body.
    const messageBytes = this.#phase === "awaiting-request" ? (this.#request?.length ?? 0) : 0;
    const bytes = this.#body.heldBytes + this.#partialBytes + messageBytes;
    // A running stream may hold complete messages that its handler has not taken yet.
    const isBacklog = this.#phase === "running" && this.#body.hasUnscanned;
    this.#upload.hold(bytes, !isBacklog && !this.#pauses.has("handler"));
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
    const isComplete = this.#input !== "open";
    const mayRun = isComplete || this.#options.exchange.isConversation;
    // An empty body is treated as an empty message. On a WebSocket, however, an empty body only
    // means that the client has not sent anything yet.
    if (isComplete) this.#request ??= this.#toMessage(EMPTY_OBJECT);
    if (this.#request === null || !mayRun || this.#phase !== "awaiting-request") return;
    this.#stopStallTimer();
    this.#phase = "running";
    // Drop trailing bytes such as a newline, so that a running call is not evicted as incomplete.
    this.#body.drop();
    this.#countReceived(this.#request.length);
    this.#upload.complete(() => {
      if (!this.#isClosed) this.#listener.onStart(this.#request!);
    });
  }

  #readStream(): void {
    for (let count = 0; this.#mayDeliver; count++) {
      // One body chunk may hold thousands of short messages.
      if (count === MESSAGES_PER_TURN) {
        this.#yield();
        return;
      }
      const value = this.#body.next();
      if (value === null) break;
      const message = this.#toMessage(value);
      if (this.#phase === "awaiting-request") {
        this.#phase = "running";
        this.#stopStallTimer();
        this.#listener.onStart(EMPTY_BYTES);
        if (this.#isClosed) return;
      }
      this.#countReceived(message.length);
      this.#listener.onMessage(message);
    }
    if (this.#input !== "open" && this.#mayDeliver) this.#halfClose();
  }

  #halfClose(): void {
    if (this.#phase === "awaiting-request") throw new JsonSyntaxError("unexpected EOF");
    if (this.#input === "half-closed") return;
    this.#input = "half-closed";
    this.#listener.onHalfClose();
  }

  #toMessage(value: Uint8Array): Uint8Array {
    const message = jsonToProto(this.#options.method.request, value);
    const max = this.#options.limits.maxReceiveMessageBytes;
    if (message.length > max) throw new MessageTooLargeError(message.length, max);
    return message;
  }

  /** Handles a request that cannot be decoded. */
  #reject(error: unknown): void {
    const { limits, route } = this.#options;
    if (error instanceof MessageTooLargeError) {
      this.#listener.onError(GrpcStatus.ResourceExhausted, error.message);
    } else if (error instanceof JsonTooLargeError) {
      const { message } = new MessageTooLargeError(error.sizeBytes, limits.maxJsonValueBytes);
      this.#listener.onError(GrpcStatus.ResourceExhausted, message);
    } else if (error instanceof JsonSyntaxError || error instanceof JsonMappingError) {
      // Once a stream has started, a malformed value is treated as the end of the request stream.
      if (this.#phase === "running" && route.isBidi) this.#halfClose();
      else this.#listener.onError(GrpcStatus.InvalidArgument, error.message);
    } else {
      throw error;
    }
  }

  /** Starts or restarts the stall timer for a body whose first message is still incomplete. */
  #restartStallTimer(): void {
    this.#stopStallTimer();
    const { exchange, limits, timers } = this.#options;
    if (exchange.isConversation || this.#phase !== "awaiting-request" || this.#upload.isWaiting)
      return;
    this.#stall = timers.after(limits.bodyStallTimeoutMs, () => {
      this.#stall = null;
      exchange.destroy();
    });
  }

  #stopStallTimer(): void {
    this.#stall?.cancel();
    this.#stall = null;
  }

  #countReceived(sizeBytes: number): void {
    this.#options.route.messagesReceived++;
    this.#options.observer.messageReceived(sizeBytes);
  }
}

/** Thrown if a message exceeds the size limit. Uses grpc-go's error message. */
class MessageTooLargeError extends Error {
  override readonly name = "MessageTooLargeError";

  constructor(sizeBytes: number, maxBytes: number) {
    super(`grpc: received message larger than max (${sizeBytes} vs. ${maxBytes})`);
  }
}
