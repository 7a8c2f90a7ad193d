/**
 * Sorts the keys that a range selected. The sort is stable: rows that compare equal stay in key
 * order.
 */

import { compareBytes, EMPTY_BYTES, equalBytes } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { ByteSlab } from "../mvcc/byte-slab.ts";
import { SORT_CACHE_BYTES, SORT_SLICE_STEPS } from "../read-limits.ts";
import { slicedSort } from "../sliced-sort.ts";
import type { FoundRevision } from "./found-revision.ts";
import type { RangeSort } from "./range-plan.ts";
import { Selection } from "./selection.ts";

const { SortTarget } = etcdserverpb;

/** Returns the first `limit` rows in the requested order. */
export function* sortSelection(
  rows: Selection,
  { target, isDescending }: RangeSort,
  limit: number,
  found: FoundRevision,
): Generator<void, Selection> {
  const { budget } = found;
  let order: Uint32Array | null = null;
  if (target !== SortTarget.KEY) {
    const values = target === SortTarget.VALUE ? new SortValues(rows, found) : null;
    const numbers = new Float64Array(rows.length);
    const unsorted = new Uint32Array(rows.length);
    const addRows = (start: number): number => {
      let row = start;
      do {
        unsorted[row] = row;
        numbers[row] = values?.add(row) ?? sortNumber(rows.load(row, found), target);
        budget.visits--;
      } while (++row < rows.length && !budget.isSpent);
      return row;
    };
    const { writer } = found.mvcc;
    for (let row = 0; row < rows.length;) {
      const [start, { position }] = [row, writer];
      row = found.inBulk(values === null ? 0 : rows.length - start, () => addRows(start));
      writer.reset(position);
      if (budget.isSpent) yield budget.renew();
    }
    const sign = isDescending ? -1 : 1;
    const compare = (a: number, b: number): number =>
      sign * (numbers[a]! - numbers[b]! || (values?.compare(a, b) ?? 0));
    const steps = slicedSort(unsorted, compare, SORT_SLICE_STEPS, () => budget.isSpent);
    let step = steps.next();
    for (; step.done !== true; step = steps.next()) yield budget.renew();
    order = step.value;
  }
  const length = Math.min(limit, rows.length);
  const sorted = new Selection(length);
  for (let i = 0; i < length; i++) {
    const row = order === null ? rows.length - 1 - i : order[i]!;
    sorted.add(rows.id(row), rows.main(row), rows.sub(row));
    if (--budget.visits < 0) yield budget.renew();
  }
  return sorted;
}

function sortNumber(found: FoundRevision, target: number): number {
  if (target === SortTarget.MOD) return found.main;
  return target === SortTarget.CREATE ? found.createRevision : found.version;
}

/** Greater than the length of any value. */
const MAX_SHARED_BYTES = 2 ** 32;
/** The number of bytes that a float holds exactly. */
const HEAD_BYTES = 6;
/** The approximate heap size of a typed array. */
const VIEW_BYTES = 100;

/**
 * The values of the rows being sorted. Each value is summarized by where and how it first differs
 * from the value of the first row, so most comparisons need no bytes, even if the values are equal
 * or have a long common prefix. The other values are read again, and cached up to SORT_CACHE_BYTES.
 */
class SortValues {
  readonly #rows: Selection;
  readonly #found: FoundRevision;
  readonly #pivot: Uint8Array;
  /** For each row, the bytes after the prefix that it shares with the pivot. -1 if it equals the pivot. */
  readonly #heads: Float64Array;
  readonly #slab = new ByteSlab();
  #cache: (Uint8Array | undefined)[] | null = null;
  #cachedBytes = 0;

  constructor(rows: Selection, found: FoundRevision) {
    this.#rows = rows;
    this.#found = found;
    this.#pivot = rows.length === 0 ? EMPTY_BYTES : rows.load(0, found).value.slice();
    this.#heads = new Float64Array(rows.length);
  }

  /** Reads the value of the next row. If the results for two rows differ, they are in value order. */
  add(row: number): number {
    const { value } = this.#rows.load(row, this.#found);
    const pivot = this.#pivot;
    if (equalBytes(value, pivot)) {
      this.#heads[row] = -1;
      return 0;
    }
    const length = Math.min(value.length, pivot.length);
    let shared = 0;
    while (shared < length && value[shared] === pivot[shared]) shared++;
    let head = 0;
    for (let i = shared; i < shared + HEAD_BYTES; i++) {
      head = head * 0x100 + (i < value.length ? value[i]! : 0);
    }
    this.#heads[row] = head;
    const isLess = shared < length ? value[shared]! < pivot[shared]! : value.length < pivot.length;
    // A value that shares more with the pivot is closer to it.
    return isLess ? shared - MAX_SHARED_BYTES : MAX_SHARED_BYTES - shared;
  }

  /** Compares two rows for which `add` has returned the same number. */
  compare(a: number, b: number): number {
    const head = this.#heads[a]!;
    if (head !== this.#heads[b] || head < 0) return head - this.#heads[b]!;
    this.#found.budget.visits--;
    const first = this.#value(a);
    // Reading the second value invalidates the backend's view of the first.
    return compareBytes(first === this.#cache![a] ? first : first.slice(), this.#value(b));
  }

  #value(row: number): Uint8Array {
    this.#cache ??= new Array(this.#rows.length);
    const cached = this.#cache[row];
    if (cached !== undefined) return cached;
    const { value } = this.#rows.load(row, this.#found);
    if (this.#cachedBytes >= SORT_CACHE_BYTES) return value;
    this.#cachedBytes += value.length + VIEW_BYTES;
    const copy = this.#slab.take(value.length);
    copy.set(value);
    this.#cache[row] = copy;
    return copy;
  }
}
