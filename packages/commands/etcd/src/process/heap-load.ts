/** Distinguishes a light load from a heavy one by the rate of garbage and the event loop's idle time. */

/** A load that produces this much garbage within a second is heavy. 1,000 requests produce about 12 MiB. */
export const HEAVY_BYTES_PER_SECOND = 32 * 2 ** 20;
/** A heavy load has passed when it has stayed below half of that rate for this long. */
export const CALM_MS = 5000;
/**
 * A load is also heavy if the event loop is idle for less than this share of a second. A saturated
 * member with a low CPU limit produces little garbage, but has no time for extra collections.
 */
const MIN_IDLE_SHARE = 0.1;

export class HeapLoad {
  #windowStartMs: number;
  #windowBytes = 0;
  #windowIdleMs = 0;
  #heavyMs = Number.NEGATIVE_INFINITY;

  constructor(nowMs: number) {
    this.#windowStartMs = nowMs;
  }

  isHeavy(nowMs: number): boolean {
    return nowMs - this.#heavyMs < CALM_MS;
  }

  /** Records that the event loop has been idle for `durationMs` since the previous call. */
  idled(durationMs: number): void {
    this.#windowIdleMs += durationMs;
  }

  /** Records that a garbage collection has freed `bytes`. */
  collected(bytes: number, nowMs: number): void {
    this.#windowBytes += bytes;
    const seconds = Math.max(1, (nowMs - this.#windowStartMs) / 1000);
    const threshold = HEAVY_BYTES_PER_SECOND / (this.isHeavy(nowMs) ? 2 : 1);
    if (this.#windowBytes / seconds >= threshold) this.#heavyMs = nowMs;
    if (seconds === 1) return;
    if (this.#windowIdleMs < MIN_IDLE_SHARE * 1000 * seconds) this.#heavyMs = nowMs;
    [this.#windowStartMs, this.#windowBytes, this.#windowIdleMs] = [nowMs, 0, 0];
  }
}
