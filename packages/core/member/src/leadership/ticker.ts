/**
 * Raft's clock: one tick per heartbeat interval. A late timer catches up on missed ticks, but never
 * in a burst of more than two.
 */

import type { Clock, TimerHandle, Timers } from "@kvorum/base";

export interface TickerOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly intervalMs: number;
  /**
   * @param times - the current time and the time since the previous tick, in monotonic
   *   milliseconds.
   */
  readonly ticked: (times: { readonly nowMs: number; readonly sinceMs: number }) => void;
}

export class Ticker {
  readonly #options: TickerOptions;
  #timer: TimerHandle | null = null;
  #tickedMs = 0;
  #expectedMs = 0;

  constructor(options: TickerOptions) {
    this.#options = options;
  }

  /** The time since the last tick, or 0 if no tick will follow. */
  get sinceTickMs(): number {
    return this.#timer === null ? 0 : this.#options.clock.monotonicMs() - this.#tickedMs;
  }

  start(): void {
    const { clock, timers, intervalMs } = this.#options;
    this.#expectedMs = clock.monotonicMs();
    this.#tickedMs = this.#expectedMs;
    this.#timer = timers.after(intervalMs, this.#tick);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  readonly #tick = (): void => {
    const { clock, timers, intervalMs, ticked } = this.#options;
    const nowMs = clock.monotonicMs();
    const sinceMs = nowMs - this.#tickedMs;
    this.#tickedMs = nowMs;
    this.#expectedMs = Math.max(this.#expectedMs + intervalMs, nowMs - intervalMs);
    const delayMs = Math.max(0, this.#expectedMs + intervalMs - nowMs);
    this.#timer = timers.after(delayMs, this.#tick);
    ticked({ nowMs, sinceMs });
  };
}
