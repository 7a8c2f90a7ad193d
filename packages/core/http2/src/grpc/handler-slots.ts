/**
 * Limits the number of concurrent handlers per connection. Excess requests are queued. The stream
 * limit bounds their number, and flow control bounds their size.
 *
 * If no slot is free, calls that have run longer than `runningHandlerMs` are assumed to be blocked
 * and lose their slots. A canceled call keeps its slot until its handler finishes or
 * `canceledHandlerHoldMs` has passed. This prevents a client from starting more work by canceling
 * calls.
 */

import { assert, SequenceMap } from "@kvorum/base";
import type { Http2Stream } from "../core/stream.ts";
import type { StreamHost } from "../core/stream-host.ts";

/** A call that needs a handler. */
export interface HandledCall extends Http2Stream {
  /** Whether the call's handler counts as running. */
  holdsSlot: boolean;
  /** The call's key in the queue of waiting requests, or 0 if it was never queued. */
  queueKey: number;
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
  #running = 0;
  /** Oldest first. A `Map` would scan its deleted entries to find the first one. */
  readonly #waiting = new SequenceMap<WaitingCall>();
  #lastQueueKey = 0;
  #isRunningWaiting = false;
  /** Canceled calls whose handlers have not finished, oldest first. */
  readonly #held: HandledCall[] = [];

  constructor(http: StreamHost) {
    this.#http = http;
  }

  get running(): number {
    return this.#running;
  }

  /**
   * Runs the handler or queues the request. A queued request is copied unless `isOwned` is true.
   */
  dispatch(call: HandledCall, request: Uint8Array, isOwned: boolean): void {
    const http = this.#http;
    if (this.#hasFreeSlot) {
      this.#run(call, request);
      return;
    }
    const kept = isOwned ? request : request.slice();
    call.queueKey = ++this.#lastQueueKey;
    this.#waiting.set(call.queueKey, { call, request: kept });
    http.chargeInbound(call, kept.length);
    this.reclaim(http.limits.canceledHandlerHoldMs);
  }

  get #hasFreeSlot(): boolean {
    return this.#running < this.#http.limits.maxRunningHandlers && !this.#http.sending.isFull;
  }

  #run(call: HandledCall, request: Uint8Array): void {
    this.#http.credit.release(call);
    this.#running++;
    call.holdsSlot = true;
    call.run(request);
  }

  /** Removes the call's request from the queue, if it is there. */
  dequeue(call: HandledCall): void {
    const waiting = this.#waiting.take(call.queueKey);
    if (waiting !== undefined) this.#http.chargeInbound(call, -waiting.request.length);
  }

  /** Releases the slot of a finished handler. */
  release(): void {
    this.#running--;
    assert(this.#running >= 0, "handler ended twice");
    this.runWaiting();
  }

  /** Runs queued requests while slots are free and the output is not full. */
  runWaiting(): void {
    if (this.#waiting.size === 0 || this.#isRunningWaiting) return;
    this.#isRunningWaiting = true;
    while (this.#waiting.size > 0 && this.#hasFreeSlot && !this.#http.isEnded) {
      const { call, request } = this.#waiting.first!;
      this.dequeue(call);
      this.#run(call, request);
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
    this.#waiting.clear();
    this.#held.length = 0;
  }
}
