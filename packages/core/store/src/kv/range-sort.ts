/**
 * Sorts the keys that a range selected. The sort is stable: rows that compare equal stay in key
 * order.
 */

import { compareBytes, EMPTY_BYTES } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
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
    order = new Uint32Array(rows.length);
    for (let row = 0; row < rows.length; row++) {
      order[row] = row;
      numbers[row] = values?.add(row) ?? sortNumber(rows.load(row, found), target);
      if (--budget.visits < 0 || budget.isSpent) yield budget.renew();
    }
    const sign = isDescending ? -1 : 1;
    const compare = (a: number, b: number): number =>
      sign * (numbers[a]! - numbers[b]! || (values?.compare(a, b) ?? 0));
    const steps = slicedSort(order, compare, SORT_SLICE_STEPS, () => budget.isSpent);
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

/**
 * The values of the rows being sorted. The first SORT_CACHE_BYTES bytes of values are cached, and
 * the remaining values are read on demand.
 */
class SortValues {
  readonly #rows: Selection;
  readonly #found: FoundRevision;
  /** Row i is cached at `#cache[#offsets[i], #offsets[i + 1])`. */
  readonly #offsets: Uint32Array;
  #cache: Uint8Array = EMPTY_BYTES;
  #cachedRows = 0;

  constructor(rows: Selection, found: FoundRevision) {
    this.#rows = rows;
    this.#found = found;
    this.#offsets = new Uint32Array(rows.length + 1);
  }

  /**
   * Reads the value of the next row. Returns the value's first six bytes as a number, which is
   * enough to decide most comparisons.
   */
  add(row: number): number {
    const { value } = this.#rows.load(row, this.#found);
    const start = this.#offsets[row]!;
    const end = start + value.length;
    if (row === this.#cachedRows && end <= SORT_CACHE_BYTES) {
      if (end > this.#cache.length) {
        const grown = new Uint8Array(Math.min(2 * end, SORT_CACHE_BYTES));
        grown.set(this.#cache);
        this.#cache = grown;
      }
      this.#cache.set(value, start);
      this.#offsets[++this.#cachedRows] = end;
    }
    let prefix = 0;
    for (let i = 0; i < 6; i++) prefix = prefix * 0x100 + (value[i] ?? 0);
    return prefix;
  }

  compare(a: number, b: number): number {
    // Reading the second value invalidates the backend's view of the first.
    const first = a < this.#cachedRows ? this.#value(a) : this.#value(a).slice();
    this.#found.budget.visits--;
    return compareBytes(first, this.#value(b));
  }

  #value(row: number): Uint8Array {
    if (row >= this.#cachedRows) return this.#rows.load(row, this.#found).value;
    return this.#cache.subarray(this.#offsets[row], this.#offsets[row + 1]);
  }
}
