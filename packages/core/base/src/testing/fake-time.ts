/** A fake clock and timers that the test advances manually. */

import type { Clock, TimerHandle, Timers } from "../ports.ts";

interface Waiting {
  readonly atMs: number;
  readonly callback: () => void;
}

export class FakeTime implements Clock, Timers {
  /** Unix time at the start. */
  wallStartMs = 1_700_000_000_000;
  #nowMs = 0;
  readonly #waiting = new Set<Waiting>();
  readonly #isSoonReal: boolean;

  /**
   * @param options - isSoonReal: `soon` uses setImmediate(), for code that also waits on real
   *   sockets.
   */
  constructor(options: { readonly isSoonReal?: boolean } = {}) {
    this.#isSoonReal = options.isSoonReal ?? false;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return this.wallStartMs + this.#nowMs;
  }

  after(delayMs: number, callback: () => void): TimerHandle {
    const waiting = { atMs: this.#nowMs + delayMs, callback };
    this.#waiting.add(waiting);
    return { cancel: () => void this.#waiting.delete(waiting) };
  }

  soon(callback: () => void): TimerHandle {
    if (!this.#isSoonReal) return this.after(0, callback);
    const immediate = setImmediate(callback);
    return { cancel: () => clearImmediate(immediate) };
  }

  /** Number of pending timers. */
  get waitingCount(): number {
    return this.#waiting.size;
  }

  /** Advances the clock and fires due timers in deadline order, breaking ties by creation order. */
  advance(durationMs: number): void {
    const endMs = this.#nowMs + durationMs;
    while (this.#runNext(endMs));
    this.#nowMs = endMs;
  }

  /** Like advance(), but lets promises settle before and after each timer. */
  async advanceSettled(durationMs: number): Promise<void> {
    const endMs = this.#nowMs + durationMs;
    do await settled();
    while (this.#runNext(endMs));
    this.#nowMs = endMs;
  }

  #runNext(endMs: number): boolean {
    let next: Waiting | null = null;
    for (const waiting of this.#waiting) {
      if (waiting.atMs <= endMs && (next === null || waiting.atMs < next.atMs)) next = waiting;
    }
    if (next === null) return false;
    this.#waiting.delete(next);
    this.#nowMs = Math.max(this.#nowMs, next.atMs);
    next.callback();
    return true;
  }
}

/** Waits until all promises that do not depend on a timer have settled. */
export function settled(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
