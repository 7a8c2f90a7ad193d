/**
 * Limits the number of concurrent handlers per connection. Excess requests are queued, or rejected
 * if the queue is full.
 *
 * If no slot is free, calls that have run longer than `runningHandlerMs` are assumed to be blocked
 * and lose their slots. A canceled call keeps its slot until its handler finishes or
 * `canceledHandlerHoldMs` has passed. This prevents a client from starting more work by canceling
 * calls.
 */

import { assert } from "@kvorum/base";
import { ErrorCode } from "../core/protocol.ts";
import type { Http2Stream } from "../core/stream.ts";
import type { StreamHost } from "../core/stream-host.ts";

/** A call that needs a handler. */
export interface HandledCall extends Http2Stream {
  readonly isOpen: boolean;
  /** Whether the call's handler counts as running. */
  holdsSlot: boolean;
  /** When the call was canceled. */
  readonly canceledMs: number;
  /** Calls the handler. */
  run(request: Uint8Array): void;
  releaseSlot(): void;
}

interface WaitingCall {
  readonly call: HandledCall;
  readonly request: Uint8Array;
}

export class HandlerSlots {
  readonly #http: StreamHost;
  readonly #glitch: () => void;
  #running = 0;
  readonly #waiting: WaitingCall[] = [];
  #waitingStart = 0;
  #isRunningWaiting = false;
  /** Canceled calls whose handlers have not finished, oldest first. */
  readonly #held: HandledCall[] = [];

  /** `glitch` is called for each rejected request. */
  constructor(http: StreamHost, glitch: () => void) {
    this.#http = http;
    this.#glitch = glitch;
  }

  get running(): number {
    return this.#running;
  }

  /**
   * Runs the handler or queues the request. A queued request is copied unless `isOwned` is true.
   */
  dispatch(call: HandledCall, request: Uint8Array, isOwned: boolean): void {
    const http = this.#http;
    if (this.#running < http.limits.maxRunningHandlers && !http.sending.isFull) {
      this.#running++;
      call.holdsSlot = true;
      call.run(request);
      return;
    }
    if (this.#waiting.length - this.#waitingStart >= http.limits.maxWaitingHandlers) {
      this.reclaim(Number.POSITIVE_INFINITY);
      http.countLimit("handlers_waiting");
      http.counters.streamsRefused++;
      http.resetStream(call, ErrorCode.REFUSED_STREAM);
      call.onAborted(ErrorCode.REFUSED_STREAM, "too many requests are waiting for a handler");
      this.#glitch();
      return;
    }
    const kept = isOwned ? request : request.slice();
    http.chargeInbound(call, kept.length);
    this.#waiting.push({ call, request: kept });
    this.reclaim(http.limits.canceledHandlerHoldMs);
  }

  /** Releases the slot of a finished handler. */
  release(): void {
    this.#running--;
    assert(this.#running >= 0, "handler ended twice");
    this.runWaiting();
  }

  /** Runs queued requests while slots are free and the output is not full. */
  runWaiting(): void {
    if (this.#waitingStart >= this.#waiting.length) return;
    const http = this.#http;
    if (this.#isRunningWaiting || http.isEnded) return;
    this.#isRunningWaiting = true;
    while (
      this.#waitingStart < this.#waiting.length &&
      this.#running < http.limits.maxRunningHandlers &&
      !http.sending.isFull &&
      !http.isEnded
    ) {
      const { call, request } = this.#waiting[this.#waitingStart++]!;
      http.chargeInbound(call, -request.length);
      if (!call.isOpen) continue;
      this.#running++;
      call.holdsSlot = true;
      call.run(request);
    }
    if (this.#waitingStart >= this.#waiting.length) {
      this.#waiting.length = 0;
      this.#waitingStart = 0;
    } else if (this.#waitingStart >= 1024) {
      this.#waiting.splice(0, this.#waitingStart);
      this.#waitingStart = 0;
    }
    this.#isRunningWaiting = false;
  }

  /** Tracks a canceled call, which keeps its slot until its handler finishes. */
  hold(call: HandledCall): void {
    this.#held.push(call);
  }

  /** Reclaims slots whose handlers did not finish within `holdMs` of cancellation. */
  reclaim(holdMs: number): void {
    let done = 0;
    for (const call of this.#held) {
      if (call.holdsSlot && this.#http.nowMs - call.canceledMs < holdMs) break;
      done++;
    }
    for (const call of this.#held.splice(0, done)) call.releaseSlot();
  }

  /** Drops all queued and held calls on connection close. */
  clear(): void {
    this.#waiting.length = 0;
    this.#waitingStart = 0;
    this.#held.length = 0;
  }
}
