/**
 * Limits the work of a writing transaction before it is proposed. Nested transactions can hold tens of
 * thousands of operations on the same keys, and no other entry is applied until all have run. The
 * limits grow with the store, so that only ranges that overlap many times can reach them.
 */

import { type etcdserverpb, RequestError } from "@kvorum/proto";
import { isOpenEnd, requestedRange } from "../mvcc/key-range.ts";
import type { MvccStore } from "../mvcc/mvcc-store.ts";
import { expectedRows } from "./range.ts";
import { planRange } from "./range-plan.ts";

type TxnRequest = etcdserverpb.TxnRequest;

/** Keys that the comparisons and deletes may visit. They take about a second. */
const MAX_VISITED_KEYS = 16_000_000;
/** Keys that the ranges may select. They take 64 MB on the member that responds. */
const MAX_SELECTED_KEYS = 4_000_000;
/** Both limits are raised by this many times the number of keys in the index. */
const FREE_PASSES = 4;

export interface TxnLimits {
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
}

/** The request must have passed `checkTxn`. @throws RequestError TxnTooExpensive. */
export function checkTxnWork(mvcc: MvccStore, request: TxnRequest, limits: TxnLimits): void {
  const { index } = mvcc;
  const counts = { puts: 0, rewrites: 0, scans: 0 };
  countOperations(request, counts);
  if (counts.scans > FREE_PASSES) {
    const freeKeys = FREE_PASSES * index.keysCount;
    const entriesIn = ({ key, rangeEnd }: { key: Uint8Array; rangeEnd: Uint8Array }): number =>
      rangeEnd.length === 0 ? 0 : index.entriesIn(requestedRange(key, rangeEnd), Infinity);
    checkCost(request, MAX_VISITED_KEYS + freeKeys, entriesIn, ({ requestDeleteRange: range }) => {
      // Only an open-ended delete can cover the transaction's own puts.
      return range === null ? 0 : entriesIn(range) + (isOpenEnd(range.rangeEnd) ? counts.puts : 0);
    });
    checkCost(request, MAX_SELECTED_KEYS + freeKeys, null, ({ requestRange: range }) => {
      if (range === null || range.rangeEnd.length === 0 || range.countOnly) return 0;
      const plan = planRange(range);
      return Math.min(plan.fetchLimit, expectedRows(mvcc, plan) + counts.puts);
    });
  }
  // A put with `ignore_value` stores a copy of the value. A transaction without nesting always passes.
  if (counts.rewrites <= limits.maxTxnOps) return;
  checkCost(request, limits.maxTxnOps * limits.maxRequestBytes, null, ({ requestPut: put }) => {
    const id = put?.ignoreValue === true ? index.find(put.key, 0, put.key.length) : -1;
    return id < 0 ? 0 : Math.max(0, mvcc.liveValueBytes(id));
  });
}

function countOperations(
  { compare, success, failure }: TxnRequest,
  counts: { puts: number; rewrites: number; scans: number },
): void {
  for (const { rangeEnd } of compare) if (rangeEnd.length > 0) counts.scans++;
  for (const ops of [success, failure]) {
    for (const { requestTxn, requestPut, requestRange, requestDeleteRange } of ops) {
      if (requestTxn !== null) countOperations(requestTxn, counts);
      else if (requestPut !== null) {
        counts.puts++;
        if (requestPut.ignoreValue) counts.rewrites++;
      } else if ((requestRange ?? requestDeleteRange)!.rangeEnd.length > 0) counts.scans++;
    }
  }
}

/**
 * Adds up the costs along the most expensive branches, and throws as soon as they exceed `limit`.
 * @returns the part of the limit that remains.
 */
function checkCost(
  request: TxnRequest,
  limit: number,
  ofCompare: ((compare: etcdserverpb.Compare) => number) | null,
  ofOperation: (op: etcdserverpb.RequestOp) => number,
): number {
  const spend = (remaining: number, cost: number): number => {
    if (cost > remaining) throw new RequestError("TxnTooExpensive");
    return remaining - cost;
  };
  const compared = request.compare.reduce((left, one) => spend(left, ofCompare?.(one) ?? 0), limit);
  const afterOperation = (left: number, op: etcdserverpb.RequestOp): number =>
    op.requestTxn === null
      ? spend(left, ofOperation(op))
      : checkCost(op.requestTxn, left, ofCompare, ofOperation);
  return Math.min(
    request.success.reduce(afterOperation, compared),
    request.failure.reduce(afterOperation, compared),
  );
}
