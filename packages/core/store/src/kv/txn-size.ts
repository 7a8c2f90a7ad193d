/** Measures what the ranges of a writing transaction would return, without running the transaction. */

import { bytesToLatin1, compareBytes, OPEN_END } from "@kvorum/base";
import type { etcdserverpb } from "@kvorum/proto";
import { IntervalList } from "../mvcc/interval-list.ts";
import type { KeyRange } from "../mvcc/key-index.ts";
import { requestedRange } from "../mvcc/key-range.ts";
import type { MvccStore } from "../mvcc/mvcc-store.ts";
import { FoundRevision } from "./found-revision.ts";
import { RangeScan } from "./range.ts";
import { SliceBudget } from "./slice-budget.ts";
import { TxnPlan } from "./txn-plan.ts";

/** Whether any branch has a range. */
export function hasRanges({ success, failure }: etcdserverpb.TxnRequest): boolean {
  return [...success, ...failure].some(({ requestRange, requestTxn }) =>
    requestTxn === null ? requestRange !== null : hasRanges(requestTxn),
  );
}

/**
 * Returns whether the ranges would return more than `maxBytes` if the transaction ran now. The caller
 * must prevent the current revision from being compacted.
 */
export function* rangesExceed(
  mvcc: MvccStore,
  request: etcdserverpb.TxnRequest,
  maxBytes: number,
): Generator<void, boolean> {
  const { compactRevision, index, revision, writer } = mvcc;
  const budget = new SliceBudget(mvcc, mvcc.readSizes.smallBytes).timed();
  const found = new FoundRevision(mvcc, budget);
  const plan = new TxnPlan(mvcc, request, revision, budget);
  yield* plan.evaluate(request);
  const puts = new Map<string, etcdserverpb.PutRequest>();
  let deleted = IntervalList.of([]);
  let bytes = 0;
  for (const { op } of plan.steps) {
    const { requestRange: read, requestPut: put, requestDeleteRange: removal } = op;
    if (put !== null && !put.ignoreValue) puts.set(bytesToLatin1(put.key), put);
    if (removal !== null) {
      deleted = deleted.union(intervalOf(requestedRange(removal.key, removal.rangeEnd)));
      budget.visits -= deleted.intervals.length;
    }
    if (budget.isSpent) yield budget.renew();
    if (read === null || read.countOnly) continue;
    const isCurrent = read.revision <= 0;
    // The transaction will fail with FutureRev or Compacted.
    if (!isCurrent && (read.revision > revision || read.revision < compactRevision)) return false;
    const scan = new RangeScan(found, read, isCurrent ? revision : read.revision);
    for (const { key, value } of isCurrent ? puts.values() : []) {
      if (contains(scan.plan.range, key)) bytes += key.length + (read.keysOnly ? 0 : value.length);
      budget.visits--;
    }
    yield* scan.select();
    for (let row = 0; row < scan.finalRows && bytes <= maxBytes; row++) {
      if (--budget.visits < 0 || budget.isSpent) yield budget.renew();
      const key = index.key(scan.rows.id(row));
      if (isCurrent && (puts.has(key) || deleted.contains(key))) continue;
      scan.rows.load(row, found).write(read.keysOnly);
      bytes += writer.position;
      writer.reset();
    }
    if (bytes > maxBytes) return true;
  }
  return false;
}

function intervalOf({ start, end }: KeyRange): IntervalList {
  return IntervalList.of([
    { start: bytesToLatin1(start), end: end === null ? OPEN_END : bytesToLatin1(end) },
  ]);
}

function contains({ start, end }: KeyRange, key: Uint8Array): boolean {
  return compareBytes(key, start) >= 0 && (end === null || compareBytes(key, end) < 0);
}
