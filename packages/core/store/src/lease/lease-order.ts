/**
 * Incrementally lists all lease ids in order. The result reflects the leases that existed at the
 * generator's first step, and later changes do not affect it.
 */

import { slicedSort } from "../sliced-sort.ts";
import { LIST_STEP_ROWS } from "./lease-limits.ts";
import type { LeaseRows } from "./lease-table.ts";

/**
 * @param endMs - the expiry time of each row. If provided, the ids are sorted by earliest expiry.
 *   If null, they are sorted in ascending order.
 */
export function* idsInOrder(
  leases: LeaseRows,
  endMs: Float64Array | null,
): Generator<void, BigInt64Array> {
  const { high, low, isLive } = leases;
  const live = new Uint32Array(isLive.length);
  let count = 0;
  for (let row = 0; row < isLive.length; row++) {
    if (isLive[row] === 1) live[count++] = row;
    if (row % LIST_STEP_ROWS === LIST_STEP_ROWS - 1) yield;
  }
  const compare =
    endMs === null
      ? (a: number, b: number) => high[a]! - high[b]! || low[a]! - low[b]!
      : (a: number, b: number) => endMs[a]! - endMs[b]! || a - b;
  const rows = yield* slicedSort(live.subarray(0, count), compare, LIST_STEP_ROWS);
  const ids = new BigInt64Array(count);
  for (let i = 0; i < count; i++) {
    const row = rows[i]!;
    ids[i] = (BigInt(high[row]!) << 32n) | BigInt(low[row]!);
    if (i % LIST_STEP_ROWS === LIST_STEP_ROWS - 1) yield;
  }
  return ids;
}
