/** A token bucket rate limiter. It allows bursts but not a sustained flood. */
export class TokenBucket {
  readonly #capacity: number;
  readonly #perMs: number;
  #tokens: number;
  #refilledMs: number;

  constructor(options: { burst: number; perSecond: number; nowMs: number }) {
    this.#capacity = options.burst;
    this.#perMs = options.perSecond / 1000;
    this.#tokens = options.burst;
    this.#refilledMs = options.nowMs;
  }

  /** Takes `count` tokens. Returns false if the bucket has too few. */
  take(nowMs: number, count = 1): boolean {
    if (this.#tokens < count) {
      const refilled = this.#tokens + (nowMs - this.#refilledMs) * this.#perMs;
      this.#tokens = Math.min(refilled, this.#capacity);
      this.#refilledMs = nowMs;
      if (this.#tokens < count) return false;
    }
    this.#tokens -= count;
    return true;
  }
}
