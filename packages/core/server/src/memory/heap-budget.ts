/**
 * Admission control for client state that is kept on the JavaScript heap. V8 aborts the process at
 * its heap limit, so requests that add such state are rejected well before the limit is reached.
 *
 * The decision is local to this member. It is made before a request is proposed and never during
 * apply, so members with different limits stay consistent.
 *
 * Heap usage includes garbage, so the budget uses an estimate of the live size instead. The
 * estimate is the usage after the last requested garbage collection, plus the cost of everything
 * admitted since then. Collections are requested only when usage is near a threshold. After clients
 * have released state, the next collection lowers the estimate, and requests are admitted again.
 */

import type { Clock } from "@kvorum/base";

/**
 * For each kind of state, the fraction of the heap limit above which new state is rejected. The
 * thresholds are ordered so that a flood of watchers cannot block writes, and neither watchers nor
 * writes can block lease keep-alive streams.
 */
const THRESHOLDS = { watcher: 0.6, data: 0.7, stream: 0.8 } as const;
/**
 * If heap usage including garbage exceeds this fraction of the limit, everything is rejected until
 * a garbage collection has run.
 */
const CRITICAL_SHARE = 0.9;
/**
 * How far below a threshold garbage collections start, as a fraction of the heap limit. The margin
 * prevents requests from being rejected only because of garbage.
 */
const COLLECTION_MARGIN = 0.05;
/**
 * Number of bytes that may be admitted between two heap measurements while usage is far below all
 * thresholds.
 */
const UNMEASURED_BYTES = 256 * 1024;
/**
 * The delay between garbage collections is the duration of the last collection times this factor,
 * but at least MIN_COLLECTION_DELAY_MS.
 */
const COLLECTION_DELAY_FACTOR = 5;
const MIN_COLLECTION_DELAY_MS = 1000;

/** Approximate heap bytes per item, excluding its key. See docs/operate/sizing.md. */
export const HEAP_COSTS = {
  watcher: 550,
  stream: 1500,
  v2Watcher: 5000,
  lease: 20,
  leasedKey: 50,
  account: 500,
} as const;

export type HeapUse = keyof typeof THRESHOLDS;
export const HEAP_USES = Object.keys(THRESHOLDS) as readonly HeapUse[];

export interface Heap {
  /** The size at which the runtime aborts the process. */
  readonly limitBytes: number;
  /** The current size, garbage included. */
  usedBytes(): number;
  /** Runs a full garbage collection without blocking the event loop for its whole duration. */
  collect(): Promise<void>;
}

/**
 * A heap with no limit, so that every request is admitted. Intended for members that do not own
 * their process's heap, such as test servers.
 */
export const UNLIMITED_HEAP: Heap = {
  limitBytes: Number.POSITIVE_INFINITY,
  usedBytes: () => 0,
  collect: () => Promise.resolve(),
};

export interface HeapBudgetOptions {
  readonly heap: Heap;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly onRejected: (use: HeapUse) => void;
}

export class HeapBudget {
  readonly limitBytes: number;
  readonly #options: HeapBudgetOptions;
  #liveBytes: number;
  #unmeasuredBytes = 0;
  /** Earliest time of the next garbage collection, or Infinity while one is running. */
  #nextCollectionMs = Number.NEGATIVE_INFINITY;

  constructor(options: HeapBudgetOptions) {
    this.#options = options;
    this.limitBytes = options.heap.limitBytes;
    this.#liveBytes = options.heap.usedBytes();
  }

  /**
   * Returns whether the heap has capacity for another `costBytes` of state of kind `use`. If it
   * does, the cost is charged to the budget.
   */
  admits(use: HeapUse, costBytes: number): boolean {
    if (costBytes < this.#unmeasuredBytes) this.#unmeasuredBytes -= costBytes;
    else if (!this.#fits(use, costBytes)) {
      this.#options.onRejected(use);
      return false;
    }
    this.#liveBytes += costBytes;
    return true;
  }

  #fits(use: HeapUse, costBytes: number): boolean {
    const usedBytes = this.#options.heap.usedBytes();
    this.#liveBytes = Math.min(this.#liveBytes, usedBytes);
    const usedShare = (usedBytes + costBytes) / this.limitBytes;
    const liveShare = (this.#liveBytes + costBytes) / this.limitBytes;
    this.#unmeasuredBytes =
      usedShare < THRESHOLDS.watcher - COLLECTION_MARGIN ? UNMEASURED_BYTES : 0;
    if (usedShare > THRESHOLDS[use] - COLLECTION_MARGIN) this.#collect();
    return usedShare < CRITICAL_SHARE && liveShare < THRESHOLDS[use];
  }

  #collect(): void {
    const { heap, clock } = this.#options;
    const startMs = clock.monotonicMs();
    if (startMs < this.#nextCollectionMs) return;
    this.#nextCollectionMs = Number.POSITIVE_INFINITY;
    void heap.collect().then(() => {
      const endMs = clock.monotonicMs();
      const delayMs = (endMs - startMs) * COLLECTION_DELAY_FACTOR;
      this.#nextCollectionMs = endMs + Math.max(delayMs, MIN_COLLECTION_DELAY_MS);
      this.#liveBytes = heap.usedBytes();
    });
  }
}
