/** Distinguishes a light load from a heavy one by the rate at which the process produces garbage. */

/** A load that produces this much garbage within a second is heavy. 1,000 requests produce about 12 MiB. */
export const HEAVY_BYTES_PER_SECOND = 32 * 2 ** 20;
/** A heavy load has passed when it has stayed below half of that rate for this long. */
export const CALM_MS = 5000;

export class HeapLoad {
  #windowStartMs: number;
  #windowBytes = 0;
  #heavyMs = Number.NEGATIVE_INFINITY;

  constructor(nowMs: number) {
    this.#windowStartMs = nowMs;
  }

  isHeavy(nowMs: number): boolean {
    return nowMs - this.#heavyMs < CALM_MS;
  }

  /** Records that a garbage collection has freed `bytes`. */
  collected(bytes: number, nowMs: number): void {
    this.#windowBytes += bytes;
    const seconds = Math.max(1, (nowMs - this.#windowStartMs) / 1000);
    const threshold = HEAVY_BYTES_PER_SECOND / (this.isHeavy(nowMs) ? 2 : 1);
    if (this.#windowBytes / seconds >= threshold) this.#heavyMs = nowMs;
    if (seconds > 1) [this.#windowStartMs, this.#windowBytes] = [nowMs, 0];
  }
}
