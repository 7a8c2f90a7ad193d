/**
 * Resumable scans of the key index at a fixed revision. Between slices, a scan keeps only the key
 * at which to resume, so the store may be modified. The caller must prevent the revision from being
 * compacted.
 */

import type { KeyIndex, KeyRange } from "../mvcc/key-index.ts";
import { keyAfter } from "../mvcc/key-range.ts";
import type { ResponseWriter } from "../mvcc/response-writer.ts";
import type { SliceBudget } from "./slice-budget.ts";

/**
 * A buffer for key numbers that are prefetched together. All scans can share it, because no scan
 * uses its contents across a yield.
 */
const ids = new Int32Array(32);

/**
 * Calls `visit` in key order for each key that exists at `revision`, until `visit` returns false.
 * During each call, `index.foundMain` and `index.foundSub` identify the key's record. `visit` must
 * not add keys or start another scan.
 * @param beforeSub - if set, the changes of `revision` at or above this sub revision are ignored.
 */
export function* scanKeys(
  index: KeyIndex,
  range: KeyRange,
  revision: number,
  budget: SliceBudget,
  visit: (id: number) => boolean,
  beforeSub: number | null = null,
): Generator<void, void> {
  let start = scanSlice(index, range, revision, budget, visit, beforeSub);
  while (start !== null) {
    yield budget.renew();
    start = scanSlice(index, { start, end: range.end }, revision, budget, visit, beforeSub);
  }
}

/** Returns the key to resume from, or null if the scan is complete. */
function scanSlice(
  index: KeyIndex,
  range: KeyRange,
  revision: number,
  budget: SliceBudget,
  visit: (id: number) => boolean,
  beforeSub: number | null,
): Uint8Array | null {
  const cursor = index.cursor(range);
  for (;;) {
    const count = cursor.take(ids);
    index.touchRows(ids, count);
    for (let i = 0; i < count; i++) {
      const id = ids[i]!;
      budget.visits--;
      const exists =
        beforeSub === null ? index.findAt(id, revision) : index.findBefore(id, revision, beforeSub);
      if (exists && !visit(id)) return null;
      if (budget.isSpent) return keyAfter(index.keyBytes(id));
    }
    if (count < ids.length) return null;
  }
}

/** Counts the keys that `scanKeys` would visit. */
export function* countKeys(
  index: KeyIndex,
  range: KeyRange,
  revision: number,
  budget: SliceBudget,
  beforeSub: number | null = null,
): Generator<void, number> {
  let count = 0;
  if (beforeSub !== null) {
    yield* scanKeys(index, range, revision, budget, () => ++count > 0, beforeSub);
    return count;
  }
  for (let rest = range; ;) {
    count += index.countSome(rest, revision, Math.max(1, budget.visits));
    // The index counts whole leaves at a time, so it may visit more keys than the budget allows.
    // Clamp the budget at zero so that this does not force a yield.
    budget.visits = Math.max(0, budget.visits - index.countVisits);
    if (index.countedTo === null) return count;
    rest = { start: index.countedTo, end: range.end };
    yield budget.renew();
  }
}

/**
 * Runs a scan that appends to the store's shared writer, and returns its output. The writer is
 * emptied before each yield, because other requests use it between slices.
 */
export function* collectOutput(
  scan: Generator<void, void>,
  writer: ResponseWriter,
): Generator<void, Uint8Array[]> {
  const chunks: Uint8Array[] = [];
  for (;;) {
    const { done } = scan.next();
    if (writer.position > 0) chunks.push(writer.finish());
    if (done === true) return chunks;
    yield;
  }
}
