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

  /** Takes one token. Returns false if the bucket is empty. */
  take(nowMs: number): boolean {
    if (this.#tokens < 1) {
      const refilled = this.#tokens + (nowMs - this.#refilledMs) * this.#perMs;
      this.#tokens = Math.min(refilled, this.#capacity);
      this.#refilledMs = nowMs;
      if (this.#tokens < 1) return false;
    }
    this.#tokens -= 1;
    return true;
  }

  refund(count: number): void {
    this.#tokens = Math.min(this.#tokens + count, this.#capacity);
  }
}
