/** A token bucket that holds one second of tokens. A cost above that leaves it in debt. */
export class TokenBucket {
  readonly #perMs: number;
  readonly #capacity: number;
  #tokens: number;
  #updatedMs: number;

  constructor(perSecond: number, nowMs: number) {
    this.#perMs = perSecond / 1000;
    this.#capacity = Math.max(1, perSecond);
    this.#tokens = this.#capacity;
    this.#updatedMs = nowMs;
  }

  /** Returns the time until `cost` can be taken. Infinity asks for a full bucket. */
  waitMs(cost: number, nowMs: number): number {
    this.take(0, nowMs);
    return Math.max(0, Math.min(cost, this.#capacity) - this.#tokens) / this.#perMs;
  }

  /** A negative cost returns tokens. */
  take(cost: number, nowMs: number): void {
    const refilled = this.#tokens + (nowMs - this.#updatedMs) * this.#perMs;
    this.#tokens = Math.min(this.#capacity, Math.min(this.#capacity, refilled) - cost);
    this.#updatedMs = nowMs;
  }
}
