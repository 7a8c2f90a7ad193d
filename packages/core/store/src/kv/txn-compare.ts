/** Evaluates the comparisons of a transaction (docs/spec/api.md 3.7). */

import { compareBytes, EMPTY_BYTES } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { requestedRange } from "../mvcc/key-range.ts";
import type { FoundRevision } from "./found-revision.ts";
import { scanKeys } from "./key-scan.ts";
import type { ValueOrder } from "./value-order.ts";

type Compare = etcdserverpb.Compare;
const { CompareResult, CompareTarget } = etcdserverpb;

/** Evaluates a comparison without `rangeEnd`. */
export function compareKey(
  compare: Compare,
  revision: number,
  found: FoundRevision,
  values?: ValueOrder,
): boolean {
  const { index } = found.mvcc;
  const id = index.find(compare.key, 0, compare.key.length);
  found.budget.visits--;
  return holds(compare, id >= 0 && index.findAt(id, revision) ? found.setFound(id) : null, values);
}

/** The comparison must hold for every key of the range. An empty range is treated as a missing key. */
export function* compareRange(
  compare: Compare,
  revision: number,
  found: FoundRevision,
  values?: ValueOrder,
): Generator<void, boolean> {
  const range = requestedRange(compare.key, compare.rangeEnd);
  let result = holds(compare, null);
  yield* scanKeys(found.mvcc.index, range, revision, found.budget, (id) => {
    result = holds(compare, found.setFound(id), values);
    return result;
  });
  return result;
}

/**
 * Whether the comparison holds. `found` is null for a missing key, in which case every value
 * comparison fails and the other fields are treated as 0.
 */
function holds(compare: Compare, found: FoundRevision | null, values?: ValueOrder): boolean {
  if (found === null && compare.target === CompareTarget.VALUE) return false;
  const order = orderOf(compare, found, values);
  switch (compare.result) {
    case CompareResult.EQUAL:
      return order === 0;
    case CompareResult.NOT_EQUAL:
      return order !== 0;
    case CompareResult.GREATER:
      return order > 0;
    case CompareResult.LESS:
      return order < 0;
    default:
      return true;
  }
}

/**
 * Returns a negative number, zero or a positive number if the key's field is less than, equal to or
 * greater than the operand, respectively.
 */
function orderOf(compare: Compare, found: FoundRevision | null, values?: ValueOrder): number {
  switch (compare.target) {
    case CompareTarget.VERSION:
      return compareIntegers(found?.version ?? 0, compare.version ?? 0n);
    case CompareTarget.CREATE:
      return compareIntegers(found?.createRevision ?? 0, compare.createRevision ?? 0n);
    case CompareTarget.MOD:
      return compareIntegers(found?.main ?? 0, compare.modRevision ?? 0n);
    case CompareTarget.LEASE:
      return compareIntegers(found?.lease ?? 0n, compare.lease ?? 0n);
    case CompareTarget.VALUE:
      return (
        values?.compare(found!, compare) ?? compareBytes(found!.value, compare.value ?? EMPTY_BYTES)
      );
    default:
      return 0;
  }
}

/** Compares two integers exactly, even if one is a number and the other is a 64-bit bigint. */
function compareIntegers(field: number | bigint, operand: bigint): number {
  return field < operand ? -1 : field > operand ? 1 : 0;
}
