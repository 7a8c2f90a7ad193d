/** The delays of `StreamCall.suspendClient`. Each one applies to a single connection. */

import type { Timers } from "@kvorum/base";

interface Delay {
  accept: (() => void) | null;
}

export class ReconnectDelays {
  readonly #timers: Timers;
  /** The delays that no connection has taken yet, by client address. */
  readonly #unused = new Map<string, Set<Delay>>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  add(address: string, durationMs: number): void {
    const delay: Delay = { accept: null };
    this.#unused.set(address, (this.#unused.get(address) ?? new Set<Delay>()).add(delay));
    this.#timers.after(durationMs, () => {
      this.#remove(address, delay);
      delay.accept?.();
    });
  }

  /** Returns true if a new connection has to wait, and calls `accept` after the wait. */
  defer(address: string, accept: () => void): boolean {
    const [delay] = this.#unused.get(address) ?? [];
    if (delay === undefined) return false;
    delay.accept = accept;
    this.#remove(address, delay);
    return true;
  }

  #remove(address: string, delay: Delay): void {
    const delays = this.#unused.get(address);
    if (delays?.delete(delay) && delays.size === 0) this.#unused.delete(address);
  }
}
