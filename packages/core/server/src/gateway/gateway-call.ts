/**
 * One call through the JSON gateway. The handler sees the same UnaryCall or StreamCall as with
 * gRPC, and the client sees one HTTP request and response. docs/spec/http.md 5 to 9 and 11.
 * This class has the call's lifecycle, `RequestReader` its input, and `ResponseWriter` its output.
 *
 * The call is created when the headers arrive. The handler runs once the first request message is
 * complete, so a malformed request never reaches the handler. The call finishes exactly once, by
 * response, failure, deadline or client disconnect. After that, `isOpen` is false and all methods
 * are no-ops. Gateway calls are counted in their route's statistics, like gRPC calls.
 */

import { EMPTY_BYTES, type Requester, type TimerHandle } from "@kvorum/base";
import type { CancelReason, Peer, StreamCall, UnaryCall } from "@kvorum/http2";
import { GrpcStatus } from "@kvorum/proto";
import { GatewayPeer } from "../auth/gateway-peer.ts";
import type { CallOptions } from "./call-options.ts";
import { droppedIfLast, droppedWithClient } from "./gateway-routes.ts";
import { RequestReader } from "./request-reader.ts";
import { LARGE_MESSAGE_BYTES, ResponseWriter, WATCH_PATH } from "./response-writer.ts";

export class GatewayCall implements UnaryCall, StreamCall {
  readonly path: string;
  readonly deadlineMs: number | null;
  readonly peer: Peer;
  readonly #options: CallOptions;
  readonly #startedMs: number;
  readonly #reader: RequestReader;
  readonly #writer: ResponseWriter;
  /** A finished call may still have queued output. */
  #state: "open" | "finished" = "open";
  #deadline: TimerHandle | null = null;
  #onCancel: ((reason: CancelReason) => void) | null = null;
  #onMessage: ((message: Uint8Array) => void) | null = null;
  #onHalfClose: (() => void) | null = null;
  #onDrain: (() => void) | null = null;

  constructor(options: CallOptions) {
    const { exchange, route, deadlineMs, clock, timers } = options;
    this.#options = options;
    this.path = route.path;
    this.deadlineMs = deadlineMs;
    this.peer = new GatewayPeer(exchange.remoteAddress, options.certificateUser);
    this.#startedMs = clock.monotonicMs();
    this.#writer = new ResponseWriter(options, () => {
      if (this.isOpen) this.#callHandler(() => this.#onDrain?.());
    });
    this.#reader = new RequestReader(options, {
      onStart: (request) => this.#runHandler(request),
      onMessage: (message) => this.#callHandler(() => this.#onMessage?.(message)),
      onHalfClose: () => this.#callHandler(() => this.#onHalfClose?.()),
      onError: (status, message) => this.#rejectRequest(status, message),
    });
    route.started++;
    // A half-close is indistinguishable from a disconnect.
    if (!droppedIfLast.has(route.path))
      exchange.respondsAfterHalfClose = route.isUnary && !droppedWithClient.has(route.path);
    exchange.isWatch = route.path === WATCH_PATH;
    exchange.onGone(() => this.#handleDisconnect());
    if (deadlineMs !== null) {
      this.#deadline = timers.after(deadlineMs, () => this.#expire());
    }
  }

  /** Starts reading the request. */
  start(): void {
    this.#reader.start();
  }

  get isOpen(): boolean {
    return this.#state === "open";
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
    this.#reader.pause();
  }

  resumeReading(): void {
    this.#reader.resume();
  }

  hasCapacity(messageBytes: number): boolean {
    return this.#writer.hasCapacity(messageBytes);
  }

  defersResponse(messageBytes: number, retry: () => void): boolean {
    return this.#writer.defers(messageBytes, () => {
      if (this.isOpen) this.#callHandler(retry);
    });
  }

  respond(message: Uint8Array): void {
    const isLarge = message.length > LARGE_MESSAGE_BYTES;
    this.respondJoined(EMPTY_BYTES, isLarge ? message.slice() : message);
  }

  respondJoined(head: Uint8Array, body: Uint8Array): void {
    if (!this.isOpen) return;
    const sizeBytes = head.length + body.length;
    this.#countSent(sizeBytes);
    this.#finish(GrpcStatus.OK, body, sizeBytes);
    this.#writer.respond(head, body);
  }

  respondInParts(messageBytes: number): void {
    if (!this.isOpen) return;
    this.#countSent(messageBytes);
    // The response is ready. The deadline does not cover the time the client takes to read it.
    this.#stopDeadline();
    this.#writer.beginParts(messageBytes);
  }

  respondPart(part: Uint8Array): boolean {
    if (!this.isOpen) return false;
    const hasCapacity = this.#writer.writePart(part);
    if (!this.#writer.hasAllParts) return hasCapacity;
    this.#finish(GrpcStatus.OK);
    this.#writer.endParts();
    return false;
  }

  send(message: Uint8Array): boolean {
    return this.sendJoined(EMPTY_BYTES, message);
  }

  sendJoined(head: Uint8Array, body: Uint8Array): boolean {
    if (!this.isOpen) return true;
    this.#countSent(head.length + body.length);
    return this.#writer.send(head, body);
  }

  end(): void {
    if (!this.isOpen) return;
    this.#writer.begin();
    this.#finish(GrpcStatus.OK);
    this.#writer.end();
  }

  fail(status: number, message: string, detail?: string): void {
    if (!this.isOpen) return;
    this.#finish(status);
    this.#writer.fail(status, message, detail);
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

  /**
   * Fails the call because of a problem with its request messages, and notifies the handler if it
   * is running.
   */
  #rejectRequest(status: number, message: string): void {
    const cancel = this.#onCancel;
    this.fail(status, message);
    this.#notify(cancel, "closed");
  }

  #expire(): void {
    this.#deadline = null;
    if (!this.isOpen) return;
    const cancel = this.#onCancel;
    this.#finish(GrpcStatus.DeadlineExceeded);
    this.#notify(cancel, "deadline");
    this.#writer.fail(GrpcStatus.DeadlineExceeded, "context deadline exceeded");
  }

  #handleDisconnect(): void {
    this.#writer.discard();
    if (!this.isOpen) return;
    const cancel = this.#onCancel;
    this.#finish(GrpcStatus.Canceled);
    this.#notify(cancel, "closed");
  }

  #notify(cancel: ((reason: CancelReason) => void) | null, reason: CancelReason): void {
    try {
      cancel?.(reason);
    } catch (error) {
      this.#options.observer.handlerFailed(this.path, error);
    }
  }

  /** Records the call's completion. The writer keeps running, because queued output must still be sent. */
  #finish(status: number, response: Uint8Array | null = null, responseBytes = 0): void {
    const { route, clock, observer } = this.#options;
    this.#state = "finished";
    this.#stopDeadline();
    this.#onCancel = null;
    this.#onMessage = null;
    this.#onHalfClose = null;
    this.#onDrain = null;
    const request = this.#reader.close();
    this.#writer.unreserve();
    const known = status >= 0 && status < route.handled.length ? status : GrpcStatus.Unknown;
    route.handled[known]!++;
    const durationMs = clock.monotonicMs() - this.#startedMs;
    observer.callEnded(this.path, known, durationMs);
    if (!route.isUnary) return;
    const call = { path: this.path, address: this.peer.address, durationMs };
    const requestBytes = request?.length ?? 0;
    observer.unaryCallEnded({ ...call, request, requestBytes, response, responseBytes });
  }

  #stopDeadline(): void {
    this.#deadline?.cancel();
    this.#deadline = null;
  }

  #countSent(sizeBytes: number): void {
    this.#options.route.messagesSent++;
    this.#options.observer.messageSent(sizeBytes);
  }
}
