/**
 * Maps events to watchers. A range is a watched set of keys. A view is a range combined with
 * filters and the prev_kv option. Watchers of one view receive the same bytes, so an event is
 * encoded once per view and then costs one call per watcher.
 *
 * Single-key ranges are stored in a map, and all others in an interval tree.
 */

import { bytesToLatin1, OPEN_END, RangeIndex } from "@kvorum/base";
import { WatchRange, WatchView } from "./watcher.ts";

/**
 * Converts a request's keys to a range. An empty key means 0x00, and a range_end of 0x00 is
 * open-ended.
 */
export function watchedKeys(
  key: Uint8Array,
  rangeEnd: Uint8Array,
): { begin: string; end: string | null } {
  const begin = key.length === 0 ? "\0" : bytesToLatin1(key);
  if (rangeEnd.length === 0) return { begin, end: null };
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return { begin, end: OPEN_END };
  return { begin, end: bytesToLatin1(rangeEnd) };
}

export class WatchTable {
  readonly #exact = new Map<string, WatchRange>();
  readonly #ranges = new RangeIndex<WatchRange>();

  /** Returns the view for this range and flags, creating it if necessary. */
  view(begin: string, end: string | null, flags: number): WatchView {
    let range = end === null ? this.#exact.get(begin) : this.#ranges.find(begin, end);
    if (range === undefined) {
      range = new WatchRange(begin, end);
      this.add(range);
    }
    for (let view = range.firstView; view !== null; view = view.next) {
      if (view.flags === flags) return view;
    }
    const view = new WatchView(range, flags);
    view.next = range.firstView;
    range.firstView = view;
    return view;
  }

  /**
   * Removes a view that has no watchers. Also removes the view's range if the range has no other
   * views.
   */
  dropView(view: WatchView): void {
    const range = view.range;
    if (range.firstView === view) range.firstView = view.next;
    else {
      let before = range.firstView;
      while (before !== null && before.next !== view) before = before.next;
      if (before !== null) before.next = view.next;
    }
    if (range.firstView !== null) return;
    if (range.end === null) this.#exact.delete(range.begin);
    else this.#ranges.remove(range.begin, range.end);
  }

  /** Adds a range that is not in this table. */
  add(range: WatchRange): void {
    if (range.end === null) this.#exact.set(range.begin, range);
    else this.#ranges.insert(range.begin, range.end, range);
  }

  clear(): void {
    this.#exact.clear();
    this.#ranges.clear();
  }

  /** Appends to `out` every range that holds the key. */
  collect(key: string, out: WatchRange[]): void {
    // A lookup hashes the key even if the map is empty.
    const exact = this.#exact.size === 0 ? undefined : this.#exact.get(key);
    if (exact !== undefined) out.push(exact);
    this.#ranges.collect(key, out);
  }

  *ranges(): Generator<WatchRange> {
    yield* this.#exact.values();
    yield* this.#ranges.values();
  }
}
