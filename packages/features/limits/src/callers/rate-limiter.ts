/**
 * Enforces one rate of one caller. A request passes as soon as the caller's earlier work is paid for,
 * whatever its own cost. Until then it waits in arrival order, because Go clients do not retry a
 * rejection. Every rejection is delayed too, so that immediate retries cannot keep the member busy.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";
import {
  MAX_CALLER_WAITERS,
  MAX_CALLER_WAITING_BYTES,
  MAX_WAIT_MS,
  MAX_WAITERS,
  MAX_WAITING_BYTES,
  QUEUE_CHECK_MS,
  REJECTIONS_PER_MS,
} from "../bounds.ts";
import type { Excess } from "../policy/policy.ts";
import { TokenBucket } from "./token-bucket.ts";

/** The state that all limiters of a member share. */
export interface Pacing {
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly timers: Pick<Timers, "after">;
  waiters: number;
  waitingBytes: number;
}

interface Cancelable {
  readonly isOpen: boolean;
}

export interface Waiter {
  readonly request: Cancelable;
  readonly cost: number;
  /** The memory that the request holds while it waits. */
  readonly sizeBytes: number;
  /**
   * How long the request may wait as the first of the queue. With Infinity, it is not rejected in any
   * position.
   */
  readonly maxWaitMs: number;
  /** Receives false if the request is rejected or has been canceled. */
  readonly settle: (isAdmitted: boolean) => void;
}

type Queued = Waiter & { readonly sinceMs: number };

export class RateLimiter {
  readonly excess: Excess;
  readonly #pacing: Pacing;
  readonly #bucket: TokenBucket;
  readonly #waiters: Queued[] = [];
  #waitingBytes = 0;
  /** The predicted costs of running requests. They can delay a request, but never reject one. */
  readonly #predicted = new Map<Cancelable, number>();
  /** Calls `#serve`. It is pending while requests wait. */
  #timer: TimerHandle | null = null;

  constructor(pacing: Pacing, excess: Excess, perSecond: number, burst?: number) {
    this.excess = excess;
    this.#pacing = pacing;
    this.#bucket = new TokenBucket(perSecond, pacing.clock.monotonicMs(), burst);
  }

  /** Whether a new limiter would behave the same. */
  get isIdle(): boolean {
    const nowMs = this.#pacing.clock.monotonicMs();
    return this.#waiters.length === 0 && this.#bucket.waitMs(Infinity, nowMs) === 0;
  }

  /** Charges `cost` and returns true, unless the request must wait. */
  tryAdmit(cost: number): boolean {
    return this.#waiters.length === 0 && this.#take(cost, this.#pacing.clock.monotonicMs());
  }

  /** Queues a request that `tryAdmit` did not admit. Returns false if the queue is full. */
  enqueue(waiter: Waiter): boolean {
    const pacing = this.#pacing;
    const isFull =
      this.#waiters.length >= MAX_CALLER_WAITERS ||
      this.#waitingBytes >= MAX_CALLER_WAITING_BYTES ||
      pacing.waiters >= MAX_WAITERS ||
      pacing.waitingBytes + waiter.sizeBytes > MAX_WAITING_BYTES;
    if (isFull) return false;
    this.#account(1, waiter.sizeBytes);
    this.#waiters.push({ sinceMs: pacing.clock.monotonicMs(), ...waiter });
    if (this.#waiters.length === 1) this.#serveAfter(1);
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

  /** Charges work that has been done. A negative cost is a refund. */
  charge(cost: number): void {
    if (cost === 0) return;
    this.#bucket.take(cost, this.#pacing.clock.monotonicMs());
    if (cost < 0 && this.#waiters.length > 0) this.#serveAfter(0);
  }

  /** Records that the cost at which a request was admitted is only a prediction. */
  markPredicted(request: Cancelable, cost: number): void {
    if (cost > 0) this.#predicted.set(request, cost);
  }

  /** Replaces a request's predicted cost, if any, with its actual cost. */
  settle(request: Cancelable, cost: number): void {
    this.charge(cost - (this.#predicted.get(request) ?? 0));
    this.#predicted.delete(request);
  }

  /** Refunds the predictions of canceled requests, which may never report an outcome. */
  sweep(): void {
    for (const request of this.#predicted.keys()) if (!request.isOpen) this.settle(request, 0);
  }

  #take(cost: number, nowMs: number): boolean {
    if (this.#bucket.waitMs(1, nowMs) > 0) return false;
    this.#bucket.take(cost, nowMs);
    return true;
  }

  #serve(): void {
    const nowMs = this.#pacing.clock.monotonicMs();
    const waiters = this.#waiters;
    const blocked = waiters.findIndex(
      ({ request, cost }) => request.isOpen && !this.#take(cost, nowMs),
    );
    const served = waiters.splice(0, blocked < 0 ? waiters.length : blocked);
    for (const waiter of served) this.#release(waiter, waiter.request.isOpen);
    const expired = this.#removeExpired(nowMs);
    for (const waiter of expired) this.#release(waiter, false);
    if (waiters.length === 0) return;
    const waitMs = expired.length > 0 ? 1 : this.#bucket.waitMs(1, nowMs);
    this.#serveAfter(Math.min(Math.max(1, Math.ceil(waitMs)), QUEUE_CHECK_MS));
  }

  /** The first request may wait longer, so that a sequence of large requests can finish. */
  #removeExpired(nowMs: number): Queued[] {
    const waiters = this.#waiters;
    const expired: Queued[] = [];
    let debtMs: number | undefined;
    for (let i = 0; i < waiters.length && expired.length < REJECTIONS_PER_MS; i++) {
      const { request, sinceMs, maxWaitMs } = waiters[i]!;
      if (nowMs - sinceMs < MAX_WAIT_MS) break;
      debtMs ??= this.#actualDebtMs(nowMs);
      const isLate = i === 0 ? nowMs - sinceMs + debtMs > maxWaitMs : maxWaitMs !== Infinity;
      if (!request.isOpen || (isLate && debtMs > 0)) expired.push(...waiters.splice(i--, 1));
    }
    return expired;
  }

  #actualDebtMs(nowMs: number): number {
    let predicted = 0;
    for (const cost of this.#predicted.values()) predicted += cost;
    return this.#bucket.waitMs(1 - predicted, nowMs);
  }

  #serveAfter(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#pacing.timers.after(delayMs, () => this.#serve());
  }

  #release({ sizeBytes, settle }: Waiter, isAdmitted: boolean): void {
    this.#account(-1, -sizeBytes);
    settle(isAdmitted);
  }

  #account(waiters: number, bytes: number): void {
    this.#pacing.waiters += waiters;
    this.#pacing.waitingBytes += bytes;
    this.#waitingBytes += bytes;
  }
}
