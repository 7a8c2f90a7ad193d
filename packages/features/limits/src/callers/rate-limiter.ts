/**
 * Paces one caller's reads or writes. A request over the limit waits in arrival order, because Go
 * clients do not retry a rejection. Every rejection is delayed too, so that a client that retries
 * immediately cannot keep the member busy.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import {
  MAX_CALLER_WAITERS,
  MAX_CALLER_WAITING_BYTES,
  MAX_WAIT_MS,
  MAX_WAITERS,
  MAX_WAITING_BYTES,
  REJECTIONS_PER_MS,
  UNMEASURED_READS,
} from "../bounds.ts";
import type { Excess } from "../policy/policy.ts";
import { TokenBucket } from "./token-bucket.ts";

/** The state that all limiters of a member share. */
export interface Pacing {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly timers: Pick<Timers, "after" | "soon">;
  waiters: number;
  waitingBytes: number;
}

export interface Rate {
  readonly perSecond: number;
  readonly excess: Excess;
}

export interface PacedRequest {
  /** The number of operations. */
  readonly cost: number;
  /** Whether it reads a range of keys, so that earlier responses do not predict its size. */
  readonly isScan: boolean;
  /** The memory that the request holds while it waits. */
  readonly sizeBytes: number;
  readonly isOpen: boolean;
  /** Set by the limiter: the response bytes that it charged in advance. */
  prepaidBytes: number;
}

interface Waiter {
  readonly request: PacedRequest;
  readonly deadlineMs: number;
  readonly settle: (excess: Excess | null) => void;
}

interface Meter {
  readonly bucket: TokenBucket;
  readonly excess: Excess;
}

export class RateLimiter {
  readonly #pacing: Pacing;
  readonly #operations: Meter | null;
  readonly #bytes: Meter | null;
  readonly #waiters: Waiter[] = [];
  #waitingBytes = 0;
  /**
   * The size of recent responses. It is charged in advance, because otherwise any number of
   * concurrent large reads would pass before the first one is counted.
   */
  #expectedBytes: number;
  /** The least that is charged in advance for a response of unpredictable size. */
  readonly #unmeasuredBytes: number;
  /** Calls `#serve`. It is pending while requests wait. */
  #timer: TimerHandle | null = null;
  /** The limit that made the most recent request wait. */
  #blocker: Excess | null = null;

  constructor(pacing: Pacing, operations: Rate, bytes?: Rate) {
    const meterOf = (rate: Rate | undefined) =>
      rate === undefined || rate.perSecond === Infinity
        ? null
        : { bucket: new TokenBucket(rate.perSecond, pacing.clock.monotonicMs()), ...rate };
    this.#pacing = pacing;
    this.#operations = meterOf(operations);
    this.#bytes = meterOf(bytes);
    this.#unmeasuredBytes = this.#bytes === null ? 0 : bytes!.perSecond / UNMEASURED_READS;
    this.#expectedBytes = this.#unmeasuredBytes;
  }

  /** Whether a new limiter would behave the same. */
  get isIdle(): boolean {
    const nowMs = this.#pacing.clock.monotonicMs();
    const isFull = (meter: Meter | null) => !meter?.bucket.waitMs(Infinity, nowMs);
    return this.#waiters.length === 0 && isFull(this.#operations) && isFull(this.#bytes);
  }

  /** Admits the request if it need not wait. Otherwise returns the limit that it exceeds. */
  tryAdmit(request: PacedRequest): Excess | null {
    return this.#waiters.length === 0 && this.#take(request) === 0 ? null : this.#blocker;
  }

  /**
   * Queues a request that `tryAdmit` did not admit. Returns false if the queue is full.
   * @param settle - receives null if the request is admitted or has been canceled.
   */
  enqueue(request: PacedRequest, settle: Waiter["settle"]): boolean {
    const pacing = this.#pacing;
    const { sizeBytes } = request;
    const isFull =
      this.#waiters.length >= MAX_CALLER_WAITERS ||
      this.#waitingBytes >= MAX_CALLER_WAITING_BYTES ||
      pacing.waiters >= MAX_WAITERS ||
      pacing.waitingBytes + sizeBytes > MAX_WAITING_BYTES;
    if (isFull) return false;
    this.#account(1, sizeBytes);
    this.#waiters.push({ request, settle, deadlineMs: pacing.clock.monotonicMs() + MAX_WAIT_MS });
    if (this.#waiters.length === 1) this.#timer = pacing.timers.after(1, () => this.#serve());
    return true;
  }

  /** Calls `release` after the delay of a rejection. Returns false if too many requests wait. */
  delayRejection(release: () => void): boolean {
    const pacing = this.#pacing;
    if (pacing.waiters >= MAX_WAITERS) return false;
    pacing.waiters++;
    pacing.timers.after(MAX_WAIT_MS, () => {
      pacing.waiters--;
      release();
    });
    return true;
  }

  /** Charges the actual size of an admitted request's response. */
  chargeResponse({ prepaidBytes }: PacedRequest, responseBytes: number): void {
    this.#bytes?.bucket.take(responseBytes - prepaidBytes, this.#pacing.clock.monotonicMs());
    this.#expectedBytes = (this.#expectedBytes + responseBytes) / 2;
    if (responseBytes < prepaidBytes && this.#waiters.length > 0) {
      // The refund may admit a waiter.
      this.#timer?.cancel();
      this.#timer = this.#pacing.timers.soon(() => this.#serve());
    }
  }

  /** Takes the request's tokens and returns 0, or returns the time until they are available. */
  #take(request: PacedRequest): number {
    const nowMs = this.#pacing.clock.monotonicMs();
    const operationsMs = this.#operations?.bucket.waitMs(request.cost, nowMs) ?? 0;
    const prepaidBytes = Math.max(this.#expectedBytes, request.isScan ? this.#unmeasuredBytes : 0);
    const bytesMs = this.#bytes?.bucket.waitMs(prepaidBytes, nowMs) ?? 0;
    if (operationsMs > 0 || bytesMs > 0) {
      this.#blocker = (bytesMs > operationsMs ? this.#bytes : this.#operations)!.excess;
      return Math.max(operationsMs, bytesMs);
    }
    request.prepaidBytes = prepaidBytes;
    this.#operations?.bucket.take(request.cost, nowMs);
    this.#bytes?.bucket.take(request.prepaidBytes, nowMs);
    return 0;
  }

  #serve(): void {
    const { clock, timers } = this.#pacing;
    const settled: [Waiter, Excess | null][] = [];
    let rejections = 0;
    for (const waiter of this.#waiters) {
      const waitMs = waiter.request.isOpen ? this.#take(waiter.request) : 0;
      const leftMs = waiter.deadlineMs - clock.monotonicMs();
      if (waitMs > 0 && (leftMs > 0 || ++rejections > REJECTIONS_PER_MS)) {
        const delayMs = Math.max(1, Math.ceil(Math.min(waitMs, leftMs)));
        this.#timer = timers.after(delayMs, () => this.#serve());
        break;
      }
      settled.push([waiter, waitMs > 0 ? this.#blocker : null]);
      this.#account(-1, -waiter.request.sizeBytes);
    }
    this.#waiters.splice(0, settled.length);
    // Settle last, because a resumed stream may enqueue its next message.
    for (const [{ settle }, excess] of settled) settle(excess);
  }

  #account(waiters: number, bytes: number): void {
    this.#pacing.waiters += waiters;
    this.#pacing.waitingBytes += bytes;
    this.#waitingBytes += bytes;
  }
}
