/**
 * Applies the interceptors to gRPC methods, whether they are called over HTTP/2, through the
 * gateway or by an extension. A call that one service makes to another is treated as part of the
 * outer request.
 */

import { EMPTY_BYTES, type Requester } from "@kvorum/base";
import {
  type CallContext,
  type CancelReason,
  GrpcRoutes,
  type Peer,
  type StreamCall,
  type UnaryCall,
} from "@kvorum/http2";
import type { EntryTimes, Waiter } from "@kvorum/member";
import { type ErrorCode, GrpcStatus, type RequestError } from "@kvorum/proto";
import type { ApplyOutcome } from "@kvorum/store";
import { InnerCall } from "../calls/local-calls.ts";
import type { WatcherAccount } from "../services/watch.ts";
import { type Interception, rejectionText } from "./interceptor-chain.ts";

/** Returns a copy of `routes` whose handlers run `intercept` first. */
export function interceptRoutes(
  routes: GrpcRoutes,
  intercept: (call: CallContext) => Interception | null,
): GrpcRoutes {
  const admit = <Call extends UnaryCall | StreamCall>(
    request: Uint8Array,
    call: Call,
    Observed: new (call: Call, interception: Interception) => Call,
    handler: (request: Uint8Array, call: Call) => void,
  ): void => {
    const interception = intercept(call);
    if (interception === null) {
      handler(request, call);
      return;
    }
    interception.received(request);
    const observed = interception.isObserved ? new Observed(call, interception) : call;
    if (!interception.isDeferred) {
      if (!failIfRejected(observed, interception)) handler(request, observed);
      return;
    }
    const kept = interception.rejection === null ? new Uint8Array(request) : EMPTY_BYTES;
    interception.onResume = () => {
      if (!call.isOpen)
        interception.reject(GrpcStatus.Canceled, "context canceled", undefined, "ContextCanceled");
      if (!failIfRejected(observed, interception)) handler(kept, observed);
    };
  };
  const intercepted = new GrpcRoutes();
  for (const { path, unaryHandler, serverStreamHandler, bidiStreamHandler } of routes.all()) {
    if (unaryHandler !== null) {
      intercepted.unary(path, (request, call) =>
        admit(request, call, ObservedUnaryCall, unaryHandler),
      );
    } else if (serverStreamHandler !== null) {
      intercepted.serverStream(path, (request, call) =>
        admit(request, call, ObservedStreamCall, serverStreamHandler),
      );
    } else if (bidiStreamHandler !== null) {
      intercepted.bidiStream(path, (call) => {
        const interception = intercept(call);
        const observed = interception === null ? call : new ObservedStreamCall(call, interception);
        if (interception === null || !failIfRejected(observed, interception))
          bidiStreamHandler(observed);
      });
    }
  }
  return intercepted;
}

function failIfRejected(call: UnaryCall | StreamCall, { rejection }: Interception): boolean {
  if (rejection !== null)
    call.fail(rejection.status, rejection.message, rejection.detail, rejection.code);
  return rejection !== null;
}

/** Information about the entry that is being applied, for the waiters of observed calls. */
export interface AppliedEntry {
  readonly index: () => number;
  readonly times: EntryTimes | undefined;
}

/**
 * Wraps the waiter of a proposal so that any observers of `call` are notified of the proposal's
 * outcome.
 */
export function observeProposal(
  call: CallContext,
  waiter: Waiter,
  proposedMs: number,
  applied: AppliedEntry,
): Waiter {
  const outer = call instanceof InnerCall ? call.outer : call;
  if (!(outer instanceof ObservedCall)) return waiter;
  return new ObservedWaiter(outer.interception, waiter, proposedMs, applied);
}

class ObservedWaiter implements Waiter {
  readonly #interception: Interception;
  readonly #waiter: Waiter;
  readonly #proposedMs: number;
  readonly #applied: AppliedEntry;

  constructor(
    interception: Interception,
    waiter: Waiter,
    proposedMs: number,
    applied: AppliedEntry,
  ) {
    this.#interception = interception;
    this.#waiter = waiter;
    this.#proposedMs = proposedMs;
    this.#applied = applied;
  }

  get origin(): Waiter["origin"] {
    return this.#waiter.origin;
  }

  get isWanted(): boolean {
    return this.#waiter.isWanted ?? true;
  }

  settled(outcome: ApplyOutcome): void {
    this.#interception.proposalSettled({
      proposedMs: this.#proposedMs,
      phases: this.#applied.times?.current() ?? null,
      index: this.#applied.index(),
      revision: outcome.response?.revision ?? 0,
      summary: outcome.response?.deferred && outcome.response.body,
      error: outcome.error?.message ?? null,
    });
    this.#waiter.settled(outcome);
  }

  failed(error: RequestError): void {
    this.#interception.proposalSettled({
      proposedMs: this.#proposedMs,
      phases: null,
      index: 0,
      revision: 0,
      error: error.message,
    });
    this.#waiter.failed(error);
  }
}

abstract class ObservedCall<Call extends UnaryCall | StreamCall>
  implements CallContext, WatcherAccount
{
  readonly interception: Interception;
  protected readonly call: Call;
  protected responseBytes = 0;
  protected canceled: ((reason: CancelReason) => void) | null = null;
  /** Whether an observer delays the response. For the handler, the call is already closed. */
  protected isHeld = false;

  constructor(call: Call, interception: Interception) {
    this.call = call;
    this.interception = interception;
  }

  get path(): string {
    return this.call.path;
  }
  get deadlineMs(): number | null {
    return this.call.deadlineMs;
  }
  get peer(): Peer {
    return this.call.peer;
  }
  get isOpen(): boolean {
    return this.call.isOpen && !this.isHeld;
  }

  metadata(name: string): string | undefined {
    return this.call.metadata(name);
  }

  get requester(): Requester {
    return this.call.requester;
  }

  markDeferred(): void {
    this.call.markDeferred?.();
  }

  onCancel(callback: (reason: CancelReason) => void): void {
    this.canceled = callback;
    this.call.onCancel((reason) => {
      if (this.isHeld) return;
      const status = reason === "deadline" ? GrpcStatus.DeadlineExceeded : GrpcStatus.Canceled;
      this.report(status);
      callback(reason);
    });
  }

  hasCapacity(messageBytes: number): boolean {
    return this.call.hasCapacity?.(messageBytes) ?? true;
  }

  defersResponse(messageBytes: number, retry: () => void): boolean {
    return this.call.defersResponse?.(messageBytes, retry) ?? false;
  }

  onDrain(callback: () => void): void {
    this.call.onDrain(callback);
  }

  admitWatcher(): { status: number; message: string } | null {
    const rejection = this.interception.watcherStarting();
    return rejection && { status: rejection.status, message: rejectionText(rejection) };
  }

  releaseWatchers(count: number): void {
    this.interception.watchersEnded(count);
  }

  admitsHistory(sizeBytes: number): boolean {
    return this.interception.admitsHistory(sizeBytes);
  }

  fail(status: number, message: string, detail?: string, code?: ErrorCode): void {
    this.finish(status, message, code);
    this.call.fail(status, message, detail, code);
  }

  /**
   * Reports the outcome. Must run before the call is closed, because afterwards `isOpen` is false
   * whether or not the call was canceled.
   */
  protected finish(status: number, message = "", code?: ErrorCode): void {
    this.report(this.isOpen ? status : GrpcStatus.Canceled, message, code);
  }

  protected report(status: number, message = "", code?: ErrorCode): void {
    this.interception.finished({ status, message, code, responseBytes: this.responseBytes });
  }

  protected sent(head: Uint8Array, body: Uint8Array = EMPTY_BYTES): void {
    this.responseBytes += head.length + body.length;
    this.interception.sent(head, body);
  }
}

class ObservedUnaryCall extends ObservedCall<UnaryCall> implements UnaryCall {
  override fail(status: number, message: string, detail?: string, code?: ErrorCode): void {
    if (this.isHeld) return;
    this.finish(status, message, code);
    const hold = this.interception.responseHold();
    this.isHeld = hold !== null;
    if (hold === null) this.call.fail(status, message, detail, code);
    else void hold.then(() => this.call.fail(status, message, detail, code));
  }

  respond(message: Uint8Array): void {
    const hold = this.#reportResponse(message);
    if (hold === null) this.call.respond(message);
    else this.#respondAfter(hold, EMPTY_BYTES, new Uint8Array(message));
  }

  respondJoined(head: Uint8Array, body: Uint8Array): void {
    const hold = this.#reportResponse(head, body);
    if (hold === null) this.call.respondJoined(head, body);
    else this.#respondAfter(hold, new Uint8Array(head), body);
  }

  #reportResponse(head: Uint8Array, body?: Uint8Array): Promise<unknown> | null {
    this.sent(head, body);
    this.finish(GrpcStatus.OK);
    return this.interception.responseHold();
  }

  #respondAfter(hold: Promise<unknown>, head: Uint8Array, body: Uint8Array): void {
    this.isHeld = true;
    void hold.then(() => this.call.respondJoined(head, body));
  }

  claimResponseLimit(): number {
    return this.call.claimResponseLimit?.() ?? Number.POSITIVE_INFINITY;
  }

  respondInParts(messageBytes: number): void {
    this.responseBytes += messageBytes;
    this.call.respondInParts(messageBytes);
  }

  respondPart(part: Uint8Array): boolean {
    const wasOpen = this.isOpen;
    const canContinue = this.call.respondPart(part);
    // Sending the last part of the response closes the call.
    if (wasOpen && !this.isOpen) this.report(GrpcStatus.OK);
    return canContinue;
  }
}

class ObservedStreamCall extends ObservedCall<StreamCall> implements StreamCall {
  #isPausedByHandler = false;
  /** A half-close that must not overtake the deferred message. */
  #heldHalfClose: (() => void) | null = null;

  get bufferedBytes(): number {
    return this.call.bufferedBytes;
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    const { call, interception } = this;
    const deliver = (message: Uint8Array): void => {
      if (interception.rejection === null) callback(message);
      else if (this.isOpen) {
        failIfRejected(this, interception);
        this.canceled?.("canceled");
      }
    };
    call.onMessage((message) => {
      interception.received(message);
      if (!interception.isDeferred) {
        deliver(message);
        return;
      }
      const kept = new Uint8Array(message);
      call.pauseReading();
      interception.onResume = () => {
        if (!this.isOpen) return;
        deliver(kept);
        if (this.isOpen) this.#heldHalfClose?.();
        if (!this.#isPausedByHandler) call.resumeReading();
      };
    });
  }

  onHalfClose(callback: () => void): void {
    this.call.onHalfClose(() => {
      if (this.interception.isDeferred) this.#heldHalfClose = callback;
      else callback();
    });
  }

  send(message: Uint8Array): boolean {
    this.sent(message);
    return this.call.send(message);
  }

  sendJoined(head: Uint8Array, body: Uint8Array): boolean {
    this.sent(head, body);
    return this.call.sendJoined(head, body);
  }

  suspendClient(durationMs: number): void {
    this.call.suspendClient?.(durationMs);
  }

  markMessageCheap(): void {
    this.call.markMessageCheap?.();
  }

  pauseReading(): void {
    this.#isPausedByHandler = true;
    this.call.pauseReading();
  }

  resumeReading(): void {
    this.#isPausedByHandler = false;
    if (!this.interception.isDeferred) this.call.resumeReading();
  }

  end(): void {
    this.finish(GrpcStatus.OK);
    this.call.end();
  }
}
