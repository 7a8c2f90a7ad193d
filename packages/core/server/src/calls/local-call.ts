/**
 * A gRPC call that never leaves the process. The handler sees an ordinary `UnaryCall` or
 * `StreamCall`; the caller sends messages and iterates over the responses.
 */

import { concatBytes, type Requester } from "@kvorum/base";
import type { CancelReason, Peer, Route, StreamCall, UnaryCall } from "@kvorum/http2";
import { type ErrorCode, GrpcStatus } from "@kvorum/proto";
import {
  CLAIMED_RESPONSE_FACTOR,
  MAX_LOCAL_QUEUED_BYTES,
  MAX_LOCAL_QUEUED_MESSAGES,
} from "./limits.ts";

/** Thrown if a local call finishes with a status other than OK. */
export class LocalCallError extends Error {
  override readonly name = "LocalCallError";
  readonly status: number;
  /** Undefined if the error is not in etcd's error table. */
  readonly code: ErrorCode | undefined;
  readonly detail: string | undefined;
  /** True if the handler succeeded but its response exceeded the caller's `maxResponseBytes`. */
  readonly isResponseTooLarge: boolean;

  constructor(
    status: number,
    message: string,
    {
      isResponseTooLarge = false,
      detail,
      code,
    }: {
      isResponseTooLarge?: boolean;
      detail?: string | undefined;
      code?: ErrorCode | undefined;
    } = {},
  ) {
    super(message);
    this.isResponseTooLarge = isResponseTooLarge;
    this.status = status;
    this.code = code;
    this.detail = detail;
  }
}

/** The caller's side of a local call. */
export interface LocalStream {
  /** Sends a request message. The first message starts the handler. */
  write(message: Uint8Array): void;
  halfClose(): void;
  /** Cancels the call. `responses()` then finishes without an error. */
  cancel(reason: CancelReason): void;
  /** Yields the responses until the call finishes. @throws LocalCallError */
  responses(): AsyncGenerator<Uint8Array, void, void>;
  /** Runs a unary call and returns its response. @throws LocalCallError */
  unary(request: Uint8Array): Promise<Uint8Array>;
}

/** The HTTP client on whose behalf a call is made. A deferred call does not outlive it. */
export interface RemoteSender extends Requester {
  readonly isGone: boolean;
  /** See `CallContext.markDeferred`. */
  markDeferred(): void;
}

export interface LocalCallOrigin {
  readonly peer: Peer;
  readonly requester: Requester;
  readonly maxResponseBytes?: number | undefined;
  readonly hasCapacity?: ((messageBytes: number) => boolean) | undefined;
  readonly admit?: ((messageBytes: number) => boolean) | undefined;
  readonly sender?: RemoteSender | undefined;
  metadata(name: string): string | undefined;
}

const canceled = (): LocalCallError =>
  new LocalCallError(GrpcStatus.Canceled, "context canceled", { code: "ContextCanceled" });

const noop = (): void => {};

export class LocalCall implements LocalStream, UnaryCall, StreamCall {
  /** Local calls have no deadline. The caller enforces its timeout by canceling the call. */
  readonly deadlineMs = null;
  isOpen = true;
  bufferedBytes = 0;
  readonly #route: Route;
  readonly #origin: LocalCallOrigin;
  readonly #responses: Uint8Array[] = [];
  /** Request messages that arrived while the handler had paused reading; null marks a half-close. */
  readonly #requests: (Uint8Array | null)[] = [];
  #error: LocalCallError | null = null;
  #maxResponseBytes: number;
  #isStarted = false;
  #isPaused = false;
  #needsDrain = false;
  /** A response that the handler is delivering in parts. */
  #partial: { readonly message: Uint8Array; filledBytes: number } | null = null;
  #wake = noop;
  #onCancel: (reason: CancelReason) => void = noop;
  #onMessage: (message: Uint8Array) => void = noop;
  #onHalfClose = noop;
  #onDrain = noop;

  constructor(route: Route, origin: LocalCallOrigin) {
    this.#route = route;
    this.#origin = origin;
    this.#maxResponseBytes = origin.maxResponseBytes ?? Number.POSITIVE_INFINITY;
  }

  // The caller's side --------------------------------------------------------------------------

  write(message: Uint8Array): void {
    if (!this.isOpen) return;
    const route = this.#route;
    if (!this.#isStarted) {
      this.#isStarted = true;
      route.unaryHandler?.(message, this);
      route.serverStreamHandler?.(message, this);
      route.bidiStreamHandler?.(this);
    }
    if (route.isBidi) this.#deliver(message);
  }

  halfClose(): void {
    if (this.#route.isBidi) this.#deliver(null);
  }

  cancel(reason: CancelReason): void {
    if (!this.isOpen) return;
    this.#close();
    this.#onCancel(reason);
  }

  async *responses(): AsyncGenerator<Uint8Array, void, void> {
    for (;;) {
      const message = this.#responses.shift();
      if (message !== undefined) {
        this.bufferedBytes -= message.length;
        yield message;
      } else if (this.#error !== null) {
        throw this.#error;
      } else if (!this.isOpen) {
        return;
      } else if (this.#needsDrain) {
        this.#needsDrain = false;
        this.#onDrain();
      } else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
  }

  unary(request: Uint8Array): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      // V8 allocates a function literal that is assigned to a property in the old generation, which
      // would keep every request alive until a full garbage collection.
      const settle = (): void => {
        const message = this.#responses[0];
        if (message !== undefined) resolve(message);
        else reject(this.#error ?? canceled());
      };
      this.#wake = settle;
      if (this.isOpen) this.write(request);
      else settle();
    });
  }

  #deliver(...messages: (Uint8Array | null)[]): void {
    this.#requests.push(...messages);
    while (this.isOpen && !this.#isPaused && this.#requests.length > 0) {
      const message = this.#requests.shift();
      if (message) this.#onMessage(message);
      else this.#onHalfClose();
    }
  }

  // The handler's side -------------------------------------------------------------------------

  get path(): string {
    return this.#route.path;
  }
  get peer(): Peer {
    return this.#origin.peer;
  }

  metadata(name: string): string | undefined {
    return this.#origin.metadata(name);
  }

  markDeferred(): void {
    this.#origin.sender?.markDeferred();
  }

  get requester(): Requester {
    return this.#origin.requester;
  }

  get isSenderGone(): boolean {
    return this.#origin.sender?.isGone === true;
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
  hasCapacity(messageBytes: number): boolean {
    return this.#origin.hasCapacity?.(messageBytes) ?? true;
  }

  onDrain(callback: () => void): void {
    this.#onDrain = callback;
  }

  pauseReading(): void {
    this.#isPaused = true;
  }

  resumeReading(): void {
    this.#isPaused = false;
    this.#deliver();
  }

  claimResponseLimit(): number {
    const { maxResponseBytes = Number.POSITIVE_INFINITY } = this.#origin;
    this.#maxResponseBytes = CLAIMED_RESPONSE_FACTOR * maxResponseBytes;
    return maxResponseBytes;
  }

  respond(message: Uint8Array): void {
    this.send(message);
    this.end();
  }

  respondJoined(head: Uint8Array, body: Uint8Array): void {
    if (this.#rejectIfTooLarge(head.length + body.length)) return;
    this.sendJoined(head, body);
    this.end();
  }

  respondInParts(messageBytes: number): void {
    if (this.#rejectIfTooLarge(messageBytes)) return;
    this.#partial = { message: new Uint8Array(messageBytes), filledBytes: 0 };
  }

  respondPart(part: Uint8Array): boolean {
    const partial = this.#partial;
    if (partial === null || !this.isOpen) return false;
    partial.message.set(part, partial.filledBytes);
    partial.filledBytes += part.length;
    if (partial.filledBytes < partial.message.length) return true;
    this.#enqueue(partial.message);
    this.end();
    return false;
  }

  send(message: Uint8Array): boolean {
    return !this.#admits(message.length) || this.#enqueue(new Uint8Array(message));
  }

  sendJoined(head: Uint8Array, body: Uint8Array): boolean {
    return !this.#admits(head.length + body.length) || this.#enqueue(concatBytes([head, body]));
  }

  end(): void {
    if (this.isOpen) this.#close();
  }

  fail(status: number, message: string, detail?: string, code?: ErrorCode): void {
    if (!this.isOpen) return;
    this.#error = new LocalCallError(status, message, { detail, code });
    this.#close();
  }

  #rejectIfTooLarge(messageBytes: number): boolean {
    const { maxResponseBytes } = this.#origin;
    if (messageBytes <= this.#maxResponseBytes || !this.isOpen) return false;
    const message = `the response has ${messageBytes} bytes, but the limit is ${maxResponseBytes}`;
    this.#abort(
      new LocalCallError(GrpcStatus.ResourceExhausted, message, { isResponseTooLarge: true }),
    );
    return true;
  }

  #abort(error: LocalCallError): void {
    this.#error = error;
    this.#responses.length = 0;
    this.#close();
    // Defer the callback, because handlers do not expect a cancellation while they are responding.
    queueMicrotask(() => this.#onCancel("canceled"));
  }

  /** Returns whether a message of this size may be queued. If not, the call is closed. */
  #admits(messageBytes: number): boolean {
    if (this.isOpen && this.#origin.admit?.(messageBytes) === false)
      this.#abort(
        new LocalCallError(GrpcStatus.ResourceExhausted, "too many responses are unread"),
      );
    return this.isOpen;
  }

  #enqueue(message: Uint8Array): boolean {
    if (!this.isOpen) return true;
    this.#responses.push(message);
    this.bufferedBytes += message.length;
    this.#needsDrain =
      this.#responses.length >= MAX_LOCAL_QUEUED_MESSAGES ||
      this.bufferedBytes >= MAX_LOCAL_QUEUED_BYTES;
    this.#wake();
    return !this.#needsDrain;
  }

  #close(): void {
    this.isOpen = false;
    this.#wake();
  }
}
