/**
 * The union of the permission ranges of one kind (read or write). Used to test whether a key or a
 * range is permitted. As specified in docs/spec/api.md 8.5, a key is permitted if any range
 * contains it, a requested range must be covered completely, and adjacent ranges are merged.
 *
 * Keys are latin1 strings. An open end is represented by OPEN_END, which sorts after every key.
 */

import { bytesToLatin1, OPEN_END } from "@kvorum/base";
import { isOpenEnd } from "../mvcc/key-range.ts";

export interface KeySpan {
  readonly begin: string;
  /** Exclusive. */
  readonly end: string;
}

/**
 * Converts the (key, range_end) of a request or permission to a span: a single key, or a range that
 * may be open-ended. The span is empty if its end is not after its start.
 */
export function spanOf(key: Uint8Array, rangeEnd: Uint8Array): KeySpan {
  const begin = bytesToLatin1(key);
  if (rangeEnd.length === 0) return { begin, end: `${begin}\0` };
  return { begin, end: isOpenEnd(rangeEnd) ? OPEN_END : bytesToLatin1(rangeEnd) };
}

export class PermittedRanges {
  /** Starts of the merged ranges, which are disjoint, non-adjacent and ascending. */
  readonly #begins: string[] = [];
  readonly #ends: string[] = [];

  /**
   * `spans` may be unsorted and may overlap. Empty spans and spans that start at the empty key
   * grant nothing.
   */
  constructor(spans: readonly KeySpan[]) {
    const given = spans
      .filter(({ begin, end }) => begin !== "" && begin < end)
      .sort((a, b) => (a.begin < b.begin ? -1 : a.begin > b.begin ? 1 : 0));
    for (const { begin, end } of given) {
      const last = this.#ends.length - 1;
      if (last < 0 || begin > this.#ends[last]!) {
        this.#begins.push(begin);
        this.#ends.push(end);
      } else if (end > this.#ends[last]!) this.#ends[last] = end;
    }
  }

  /** Whether any range contains `key`. */
  containsKey(key: string): boolean {
    const i = this.#lastBeginningAt(key);
    return i >= 0 && key < this.#ends[i]!;
  }

  /**
   * Whether the span is fully covered. As in etcd, an empty span is tested by its start key. If the
   * span's end is less than its start, etcd's result also depends on the shape of etcd's permission
   * tree.
   */
  contains({ begin, end }: KeySpan): boolean {
    if (begin >= end) return this.containsKey(begin);
    const i = this.#lastBeginningAt(begin);
    return i >= 0 && end <= this.#ends[i]!;
  }

  /** Returns the index of the last merged range that starts at or before `key`, or -1. */
  #lastBeginningAt(key: string): number {
    let low = 0;
    for (let high = this.#begins.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#begins[middle]! <= key) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}
