/**
 * Spreads long output over turns of the event loop. Each write that ends makes room for the next, so peers
 * that read as fast as we write would keep the loop: one for the whole of a large answer, and a hundred
 * for 50 ms with a megabyte each. A connection that is told to wait goes on behind those that wait already.
 */

import type { Timers } from "@kvorum/base";

/** Of one connection in one go. */
const LINK_BYTES = 1 << 20;
/** Of all connections that share a pace, in one turn: a millisecond or two. */
const TURN_BYTES = 2 << 20;
/** Shorter writes are answers and events, which never wait for the long output of others. */
const LONG_WRITE_BYTES = 64 << 10;

export class OutputPace {
  readonly #timers: Timers;
  readonly #waiting: (() => void)[] = [];
  #spentBytes = 0;
  #isTurnPending = false;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /**
   * After a write: whether its connection may go on at once.
   * @param inOneGoBytes - what it has written since it last had to wait for anything
   */
  admits(writtenBytes: number, inOneGoBytes: number): boolean {
    if (writtenBytes >= LONG_WRITE_BYTES) {
      this.#spentBytes += writtenBytes;
      this.#awaitTurn();
      if (this.#spentBytes >= TURN_BYTES) return false;
    }
    return inOneGoBytes < LINK_BYTES;
  }

  /** Calls back in a later turn. */
  later(goOn: () => void): void {
    this.#waiting.push(goOn);
    this.#awaitTurn();
  }

  #awaitTurn(): void {
    if (this.#isTurnPending) return;
    this.#isTurnPending = true;
    this.#timers.soon(this.#onTurn);
  }

  readonly #onTurn = (): void => {
    this.#isTurnPending = false;
    this.#spentBytes = 0;
    try {
      for (let left = this.#waiting.length; left > 0 && this.#spentBytes < TURN_BYTES; left--) {
        this.#waiting.shift()!();
      }
    } finally {
      if (this.#waiting.length > 0) this.#awaitTurn();
    }
  };
}
