/**
 * The order in which expensive work starts: TLS handshakes, password hashes and large reads.
 *
 * In arrival order, an overloaded server starts each item just before its caller times out, and so
 * serves no caller at all. This queue therefore drops the items of callers that have left, and
 * serves the newest items first while callers are leaving. If all callers wait, reordering would
 * only lengthen the longest wait. See docs/spec/reliability.md, section 8.
 *
 * An HTTP/1.1 client that has left looks like one that has half-closed its connection and still
 * waits. The items of such callers are demoted instead of dropped: they start after the others,
 * except in the starts that go to the oldest item.
 */

import type { Clock } from "./ports.ts";

/**
 * The queue is overloaded once its oldest item has waited this long, and for this long after a
 * caller has left.
 */
export const OVERLOAD_MS = 2000;
/** While items are reordered, one in this many starts goes to the oldest item. */
export const OLDEST_EVERY = 4;
/** Minimum time between two checks of all callers, unless `dropAbandoned` is called. */
const SWEEP_INTERVAL_MS = 100;
/** A deliberate half-close follows the request immediately. After this wait, it indicates a timeout. */
const LATE_HALF_CLOSE_MS = 1000;
/** Added to the rank of a demoted item. It exceeds every other rank. */
const DEMOTED_RANK = 2 ** 29;

export interface QueuedWork {
  /** Whether the caller has left. Omit it if the owner calls `abandon` instead. */
  hasLeft?(): boolean;
  /** Called when the item is removed because its caller has left. Must not use the queue. */
  drop?(): void;
  /** Whether the caller has half-closed its HTTP/1.1 connection. */
  mayHaveLeft?(): boolean;
}

/** The state of a queue, for metrics and logs. */
export interface QueueStatus {
  readonly length: number;
  readonly oldestWaitMs: number;
  readonly startedTotal: number;
  /** The sum of the waiting times of the started items. */
  readonly waitedMsTotal: number;
  readonly droppedTotal: number;
  /**
   * Called when an item arrives or starts while the queue is overloaded, with the time since the
   * queue was last empty.
   */
  onOverload: ((standingMs: number) => void) | null;
}

interface Entry<Item> {
  readonly item: Item;
  readonly sinceMs: number;
  isDemoted: boolean;
  older: Entry<Item> | null;
  newer: Entry<Item> | null;
}

export class CallerQueue<Item extends QueuedWork> implements QueueStatus {
  startedTotal = 0;
  waitedMsTotal = 0;
  droppedTotal = 0;
  onOverload: QueueStatus["onOverload"] = null;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #keepsOrder: boolean;
  readonly #entries = new Map<Item, Entry<Item>>();
  #oldest: Entry<Item> | null = null;
  #newest: Entry<Item> | null = null;
  #emptyAtMs = 0;
  #sweptAtMs = Number.NEGATIVE_INFINITY;
  #droppedAtMs = Number.NEGATIVE_INFINITY;
  #startsUnderOverload = 0;
  #demotedCount = 0;

  /** @param options.keepsOrder - serve in arrival order even while overloaded. */
  constructor(clock: Pick<Clock, "monotonicMs">, { keepsOrder = false } = {}) {
    this.#clock = clock;
    this.#keepsOrder = keepsOrder;
  }

  get length(): number {
    return this.#entries.size;
  }

  get oldestWaitMs(): number {
    return this.#oldest === null ? 0 : this.#clock.monotonicMs() - this.#oldest.sinceMs;
  }

  has(item: Item): boolean {
    return this.#entries.has(item);
  }

  get isOverloaded(): boolean {
    return this.#isOverloaded(this.#clock.monotonicMs());
  }

  get areCallersLeaving(): boolean {
    return this.#clock.monotonicMs() - this.#droppedAtMs < OVERLOAD_MS;
  }

  /** Whether an item waits whose caller may have left. */
  get hasDemoted(): boolean {
    return this.#demotedCount > 0;
  }

  push(item: Item): void {
    const nowMs = this.#clock.monotonicMs();
    const entry: Entry<Item> = {
      item,
      sinceMs: nowMs,
      isDemoted: false,
      older: this.#newest,
      newer: null,
    };
    if (this.#newest === null) {
      this.#oldest = entry;
      this.#emptyAtMs = nowMs;
    } else this.#newest.newer = entry;
    this.#newest = entry;
    this.#entries.set(item, entry);
    if (this.#isOverloaded(nowMs)) this.onOverload?.(nowMs - this.#emptyAtMs);
  }

  /**
   * Returns the item to start next, without removing it, or null if the queue is empty.
   * @param rank - a non-negative number. Only the items with the lowest rank are considered.
   */
  peek(rank?: (item: Item) => number): Item | null {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#sweptAtMs >= SWEEP_INTERVAL_MS) this.dropAbandoned();
    const mayReorder = !this.#keepsOrder && (this.#startsUnderOverload + 1) % OLDEST_EVERY !== 0;
    const isNewestFirst = mayReorder && this.areCallersLeaving;
    let best: Item | null = null;
    let bestRank = Number.POSITIVE_INFINITY;
    let entry = isNewestFirst ? this.#newest : this.#oldest;
    for (; entry !== null && bestRank > 0; entry = isNewestFirst ? entry.older : entry.newer) {
      const { item } = entry;
      const minRank = mayReorder && entry.isDemoted ? DEMOTED_RANK : 0;
      if (minRank >= bestRank) continue;
      const itemRank = minRank + (rank?.(item) ?? 0);
      if (itemRank >= bestRank) continue;
      if (item.hasLeft?.() === true) this.abandon(item);
      else [best, bestRank] = [item, itemRank];
    }
    return best;
  }

  /** Removes the item that `peek` returned, because its work starts. */
  start(item: Item): void {
    const nowMs = this.#clock.monotonicMs();
    const isOverloaded = this.#isOverloaded(nowMs);
    if (isOverloaded || this.hasDemoted) this.#startsUnderOverload++;
    if (isOverloaded) this.onOverload?.(nowMs - this.#emptyAtMs);
    this.startedTotal++;
    this.waitedMsTotal += nowMs - this.#entries.get(item)!.sinceMs;
    this.#remove(item);
  }

  /** Combines `peek` and `start`. */
  take(): Item | null {
    const item = this.peek();
    if (item !== null) this.start(item);
    return item;
  }

  /** Removes an item whose caller has left. Returns false if the item is not queued. */
  abandon(item: Item): boolean {
    if (!this.#remove(item)) return false;
    this.droppedTotal++;
    this.#droppedAtMs = this.#clock.monotonicMs();
    item.drop?.();
    return true;
  }

  /** Records that a caller left after its work had started, which also indicates overload. */
  abandonStarted(): void {
    if (this.length > 0) this.#droppedAtMs = this.#clock.monotonicMs();
  }

  /** Removes and returns the oldest item whose caller may have left. The owner must reject it. */
  evict(): Item | null {
    for (let entry = this.#oldest; entry !== null; entry = entry.newer) {
      if (entry.item.mayHaveLeft?.() !== true) continue;
      this.#remove(entry.item);
      this.droppedTotal++;
      return entry.item;
    }
    return null;
  }

  /**
   * Removes the items whose callers have left, and demotes those whose callers may have. Takes time
   * proportional to the length.
   */
  dropAbandoned(): void {
    this.#sweptAtMs = this.#clock.monotonicMs();
    for (let entry = this.#oldest; entry !== null; entry = entry.newer) {
      if (entry.item.hasLeft?.() === true) this.abandon(entry.item);
      else if (!entry.isDemoted && entry.item.mayHaveLeft?.() === true) {
        entry.isDemoted = true;
        this.#demotedCount++;
        if (this.#sweptAtMs - entry.sinceMs >= LATE_HALF_CLOSE_MS)
          this.#droppedAtMs = this.#sweptAtMs;
      }
    }
  }

  /** The removed entry keeps its links, so that an iteration can continue from it. */
  #remove(item: Item): boolean {
    const entry = this.#entries.get(item);
    if (entry === undefined) return false;
    this.#entries.delete(item);
    if (entry.isDemoted) this.#demotedCount--;
    if (entry.older === null) this.#oldest = entry.newer;
    else entry.older.newer = entry.newer;
    if (entry.newer === null) this.#newest = entry.older;
    else entry.newer.older = entry.older;
    return true;
  }

  #isOverloaded(nowMs: number): boolean {
    const oldestMs = this.#oldest?.sinceMs ?? nowMs;
    return nowMs - oldestMs >= OVERLOAD_MS || nowMs - this.#droppedAtMs < OVERLOAD_MS;
  }
}
