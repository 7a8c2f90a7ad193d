/**
 * Two watcher containers: a FIFO queue that allows out-of-order removal near its front, and a heap
 * ordered by revision. Canceled watchers stay in the queue until they reach the front or outnumber
 * the active watchers.
 */

import { IndexedHeap } from "@kvorum/base";
import { type Watcher, WatcherState } from "./watcher.ts";

const MIN_DEAD_TO_SWEEP = 64;

export class WatcherQueue {
  #items: Watcher[] = [];
  #head = 0;
  #removedCount = 0;

  /** Number of queued watchers that are not in state `gone`. */
  get size(): number {
    return this.#items.length - this.#head - this.#removedCount;
  }

  push(watcher: Watcher): void {
    this.#items.push(watcher);
  }

  /** Notifies the queue that one of its watchers has become `gone`. */
  noteRemoved(): void {
    this.#removedCount++;
    if (this.#removedCount < MIN_DEAD_TO_SWEEP || this.#removedCount * 2 < this.#items.length)
      return;
    const kept: Watcher[] = [];
    for (let i = this.#head; i < this.#items.length; i++) {
      const watcher = this.#items[i]!;
      if (watcher.state !== WatcherState.gone) kept.push(watcher);
    }
    this.#items = kept;
    this.#head = 0;
    this.#removedCount = 0;
  }

  /**
   * Removes and returns the watcher that has waited longest. Returns undefined if the queue is
   * empty.
   */
  take(): Watcher | undefined {
    while (this.#head < this.#items.length) {
      const watcher = this.#items[this.#head++]!;
      this.#trim();
      if (watcher.state !== WatcherState.gone) return watcher;
      this.#removedCount--;
    }
    return undefined;
  }

  /**
   * Examines the first `maxExamined` watchers, and removes and returns the one with the lowest next
   * revision. Returns undefined if there is none. The remaining watchers keep their order.
   */
  takeLowest(maxExamined: number): Watcher | undefined {
    const items = this.#items;
    const stop = Math.min(items.length, this.#head + maxExamined);
    let lowest = -1;
    for (let i = this.#head; i < stop; i++) {
      const watcher = items[i]!;
      if (watcher.state === WatcherState.gone) continue;
      if (lowest < 0 || watcher.nextRevision < items[lowest]!.nextRevision) lowest = i;
    }
    if (lowest < 0) return this.take();
    const watcher = items[lowest]!;
    items.copyWithin(this.#head + 1, this.#head, lowest);
    this.#head++;
    this.#trim();
    return watcher;
  }

  /**
   * Moves watchers whose next revision is within from..to (inclusive) to `out`. Stops when `out`
   * holds `maxTaken` watchers or `maxExamined` have been examined. The others keep their order.
   */
  takeWithin(
    range: { from: number; to: number; maxTaken: number; maxExamined: number },
    out: Watcher[],
  ): void {
    const items = this.#items;
    const stop = Math.min(items.length, this.#head + range.maxExamined);
    const kept: Watcher[] = [];
    let i = this.#head;
    for (; i < stop && out.length < range.maxTaken; i++) {
      const watcher = items[i]!;
      if (watcher.state === WatcherState.gone) this.#removedCount--;
      else if (watcher.nextRevision >= range.from && watcher.nextRevision <= range.to) {
        out.push(watcher);
      } else kept.push(watcher);
    }
    this.#head = i - kept.length;
    for (let k = 0; k < kept.length; k++) items[this.#head + k] = kept[k]!;
    this.#trim();
  }

  /** Drops the consumed prefix of the array once it is at least half of the array. */
  #trim(): void {
    if (this.#head < 1024 && this.#head < this.#items.length) return;
    if (this.#head * 2 < this.#items.length) return;
    this.#items = this.#items.slice(this.#head);
    this.#head = 0;
  }
}

/** A min-heap of watchers ordered by next revision. */
export class WatcherHeap extends IndexedHeap<Watcher> {
  constructor() {
    super((a, b) => a.nextRevision < b.nextRevision);
  }

  /** The lowest next revision, or Infinity if the heap is empty. */
  get firstRevision(): number {
    return this.first?.nextRevision ?? Number.POSITIVE_INFINITY;
  }
}
