/** Executes a DeleteRange in the open write (docs/spec/api.md 3.5). */

import { type etcdserverpb, int64Size, writeCounter } from "@kvorum/proto";
import { requestedRange } from "../mvcc/key-range.ts";
import type { MvccStore } from "../mvcc/mvcc-store.ts";
import { collectOutput, scanKeys } from "./key-scan.ts";
import type { SliceBudget } from "./slice-budget.ts";
import type { ResponseParts, WriteReads } from "./write-reads.ts";

/** Tags of DeleteRangeResponse. */
const DELETED = 0x10;
const PREVIOUS = 0x1a;

/**
 * Deletes the range incrementally and returns the response body in chunks. The caller may pause the
 * write at any yield.
 */
export function* deleteRange(
  mvcc: MvccStore,
  { key, rangeEnd, prevKv }: etcdserverpb.DeleteRangeRequest,
  budget: SliceBudget,
  reads: WriteReads,
): Generator<void, ResponseParts> {
  const { changesCount, index, writer } = mvcc;
  let deleted = 0;
  let isDeferred = false;
  const deleteKey = (id: number): boolean => {
    const before = writer.position;
    isDeferred ||= prevKv && reads.isSpent;
    mvcc.delete(id, prevKv && !isDeferred ? PREVIOUS : 0);
    reads.charge(writer.position - before);
    budget.records--;
    budget.bytes -= writer.position - before;
    deleted++;
    return true;
  };
  mvcc.counters.deletesTotal++;
  if (prevKv) mvcc.counters.rangesTotal++;
  let previous: Uint8Array[];
  if (rangeEnd.length === 0) {
    const id = index.find(key, 0, key.length);
    if (id >= 0 && index.isLive(id)) deleteKey(id);
    previous = [writer.finish()];
  } else {
    const range = requestedRange(key, rangeEnd);
    // Records that are read before the response is deferred would be read twice.
    isDeferred = prevKv && reads.isTooLong(range);
    const scan = scanKeys(index, range, mvcc.readRevision, budget, deleteKey);
    previous = yield* collectOutput(scan, writer);
  }
  if (deleted === 0) return [];
  const field = new Uint8Array(1 + int64Size(deleted));
  field[0] = DELETED;
  writeCounter(field, 1, deleted);
  if (isDeferred) return reads.deferPrevious({ key, rangeEnd }, changesCount, PREVIOUS, [field]);
  return [field, ...previous];
}
