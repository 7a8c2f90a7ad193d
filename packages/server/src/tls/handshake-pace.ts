/**
 * Starts handshakes a few at a time, so that a flood of them leaves room for everything else: the
 * first answer of a handshake costs up to a few milliseconds of signatures, and what is ready in
 * one turn of the event loop is all done before anything else is. Whoever waits here has sent its
 * first bytes, so that the answer falls into the turn of its start. docs/spec/reliability.md 8.
 *
 * First requests of plain connections are started in the same way (`listeners/client-listener.ts`).
 *
 * Nobody is refused here, and the order is kept; how many may wait is bounded by the limits of
 * unfinished handshakes.
 */

import type { Clock, Timers } from "@kvorum/base";
import { queueMicrotask } from "@kvorum/base/microtask";
import { HANDSHAKES_PER_TURN, STARTS_TURN_MS } from "./limits.ts";

export interface HandshakePaceOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  /** At most so many in one turn of the event loop. */
  readonly perTurn?: number;
}

export class HandshakePace {
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #perTurn: number;
  readonly #waiting: (() => void)[] = [];
  /** Of this turn: how many were started, and how long that took. */
  #startedCount = 0;
  #spentMs = 0;
  /** What one has cost of late, with the answer that Node makes in a tick behind its start. */
  #costMs = 0;
  #isTurnPending = false;

  constructor({ clock, timers, perTurn = HANDSHAKES_PER_TURN }: HandshakePaceOptions) {
    this.#clock = clock;
    this.#timers = timers;
    this.#perTurn = perTurn;
  }

  get waitingCount(): number {
    return this.#waiting.length;
  }

  /** Calls back at once, or in a later turn. The callback must not throw. */
  run(start: () => void): void {
    if (this.#hasRoom && this.#waiting.length === 0) this.#start(start);
    else this.#waiting.push(start);
    this.#awaitTurn();
  }

  get #hasRoom(): boolean {
    const spentMs = Math.max(this.#spentMs, this.#startedCount * this.#costMs);
    return this.#startedCount < this.#perTurn && spentMs < STARTS_TURN_MS;
  }

  #start(start: () => void): void {
    const sinceMs = this.#clock.monotonicMs();
    if (this.#startedCount++ === 0) {
      // Microtasks run behind the ticks.
      queueMicrotask(() => {
        this.#costMs = (this.#clock.monotonicMs() - sinceMs) / Math.max(1, this.#startedCount);
      });
    }
    start();
    this.#spentMs += this.#clock.monotonicMs() - sinceMs;
  }

  #awaitTurn(): void {
    if (this.#isTurnPending) return;
    this.#isTurnPending = true;
    this.#timers.soon(() => {
      this.#isTurnPending = false;
      this.#startedCount = 0;
      this.#spentMs = 0;
      if (this.#waiting.length > 0) this.#awaitTurn();
      while (this.#hasRoom && this.#waiting.length > 0) this.#start(this.#waiting.shift()!);
    });
  }
}
