/**
 * Admission control for state that clients keep on the JavaScript heap. V8 aborts the process at its
 * heap limit, so requests that add such state are rejected well before that.
 *
 * The decision is local to this member. It is made before a request is proposed and never during
 * apply, so members with different limits stay consistent.
 *
 * Heap usage includes garbage, so the budget decides on an estimate of the live size: the usage after
 * the last collection that it requested, plus the cost of everything admitted since. It requests
 * collections only near a threshold. They also end the rejections once clients have released state.
 */

import type { Clock } from "@kvorum/base";

/**
 * The share of the heap limit above which each kind of state is rejected. The order ensures that a
 * flood of watchers cannot block writes, and that neither can block lease keep-alive streams.
 */
const THRESHOLDS = { watcher: 0.6, data: 0.7, stream: 0.8 } as const;
/** Above this share, garbage included, everything is rejected until a collection has run. */
const CRITICAL_SHARE = 0.9;
/** Collections start this far below a threshold, so that garbage alone causes no rejections. */
const COLLECTION_MARGIN = 0.05;
/** Far from all thresholds, this much cost is admitted between two measurements. */
const UNMEASURED_BYTES = 256 * 1024;
/** The delay between collections is this multiple of the last one's duration, or the minimum. */
const COLLECTION_DELAY_FACTOR = 5;
const MIN_COLLECTION_DELAY_MS = 1000;

/** Approximate heap bytes per item, excluding its key. See docs/sizing.md. */
export const HEAP_COSTS = {
  watcher: 750,
  stream: 1500,
  v2Watcher: 5000,
  lease: 20,
  leasedKey: 50,
  account: 500,
} as const;

export type HeapUse = keyof typeof THRESHOLDS;

export interface Heap {
  /** The size at which the runtime aborts the process. */
  readonly limitBytes: number;
  /** The current size, garbage included. */
  usedBytes(): number;
  /** Runs a full garbage collection without blocking the event loop for its whole duration. */
  collect(): Promise<void>;
}

/** Admits everything. For members that do not own their process's heap, such as test servers. */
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
  /** Infinity while a collection is running. */
  #nextCollectionMs = Number.NEGATIVE_INFINITY;

  constructor(options: HeapBudgetOptions) {
    this.#options = options;
    this.limitBytes = options.heap.limitBytes;
    this.#liveBytes = options.heap.usedBytes();
  }

  /** Whether the heap has capacity for `costBytes` more state of this kind. Records the cost if so. */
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
