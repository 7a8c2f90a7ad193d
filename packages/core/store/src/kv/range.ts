/**
 * Executes a Range at a fixed revision in two phases: `select` finds the keys in the index, and
 * `write` splices their stored records into the response. Both are time-sliced.
 */

import { copyBytes, EMPTY_BYTES } from "@kvorum/base";
import { type etcdserverpb, int64Size, writeCounter } from "@kvorum/proto";
import { keyAfter } from "../mvcc/key-range.ts";
import type { MvccStore } from "../mvcc/mvcc-store.ts";
import type { ResponseWriter } from "../mvcc/response-writer.ts";
import { FoundRevision, KVS } from "./found-revision.ts";
import { joinChunks } from "./join-chunks.ts";
import { countKeys, scanKeys } from "./key-scan.ts";
import { hasFilter, planRange, type RangePlan } from "./range-plan.ts";
import { sortSelection } from "./range-sort.ts";
import { Selection } from "./selection.ts";
import { SliceBudget } from "./slice-budget.ts";

/** Tags of RangeResponse. */
const MORE = 0x18;
const COUNT = 0x20;

/** The length of a response is estimated from this many records. */
const SAMPLE_RECORDS = 32;

export class RangeScan {
  readonly plan: RangePlan;
  readonly revision: number;
  /**
   * An upper bound on the number of rows that `select` fetches. The bound may be exceeded if keys
   * are added before `select` runs.
   */
  readonly expectedRows: number;
  rows: Selection;
  /** The fields that follow the records in the response; null until `select` has finished. */
  trailer: Uint8Array | null = null;
  /** See `scanKeys`. Must be set before `select`. */
  beforeSub: number | null = null;
  /** The tag of the field that holds the records. */
  tag: number = KVS;
  protected readonly found: FoundRevision;

  /** The request must have passed `checkRange`. The scan keeps a reference to it. */
  constructor(found: FoundRevision, request: etcdserverpb.RangeRequest, revision: number) {
    this.found = found;
    this.plan = planRange(request);
    this.revision = revision;
    this.expectedRows = expectedRows(found.mvcc, this.plan);
    this.rows = new Selection(Math.min(this.expectedRows, found.mvcc.readSizes.smallKeys + 1));
  }

  /**
   * The number of rows known to be in the response. If the result is in key order, this number
   * grows during `select`.
   */
  get finalRows(): number {
    if (this.trailer === null && this.plan.sort !== null) return 0;
    return Math.min(this.rows.length, this.plan.limit);
  }

  *select(): Generator<void, void> {
    const { beforeSub, found, plan, revision, rows } = this;
    const { filter, fetchLimit, limit, range } = plan;
    const { budget, mvcc } = found;
    const { index } = mvcc;
    const { smallKeys } = mvcc.readSizes;
    let count = 0;
    let uncounted = plan.isCountOnly ? range.start : null;
    if (!plan.isCountOnly) {
      yield* scanKeys(
        index,
        range,
        revision,
        budget,
        (id) => {
          count++;
          if (filter !== null && !found.setFound(id).passes(filter)) return true;
          // The records will not fit into the first slice, so do not start reading them.
          if (rows.length === smallKeys) {
            budget.exhaust();
            rows.reserve(this.expectedRows);
          }
          rows.add(id, index.foundMain, index.foundSub);
          if (rows.length < fetchLimit) return true;
          uncounted = keyAfter(index.keyBytes(id));
          return false;
        },
        beforeSub,
      );
    }
    if (uncounted !== null) {
      count += yield* countKeys(
        index,
        { start: uncounted, end: range.end },
        revision,
        budget,
        beforeSub,
      );
    }
    if (plan.sort !== null) this.rows = yield* sortSelection(rows, plan.sort, limit, found);
    this.trailer = rangeTrailer(mvcc.writer, count, rows.length > limit);
  }

  /**
   * Appends records to the store's writer, starting at row `start`, until the budget is spent.
   * Returns the next row.
   */
  write(start: number): number {
    const count = this.plan.isKeysOnly ? 0 : this.finalRows - start;
    return this.found.inBulk(count, () => this.#writeRows(start));
  }

  #writeRows(start: number): number {
    const { budget, mvcc } = this.found;
    const { writer } = mvcc;
    const end = this.finalRows;
    let row = start;
    do {
      this.writeRow(row++);
      const written = row - start;
      if (written !== 1 && written !== SAMPLE_RECORDS) continue;
      const recordBytes = Math.ceil(writer.position / written);
      const remainingBytes = recordBytes * (end - row);
      // A caller that wants only small responses discards this output, so keep it short.
      if (row === SAMPLE_RECORDS && remainingBytes > budget.bytes) budget.exhaust();
      else if (!budget.isSpent)
        writer.reserve(Math.min(remainingBytes, budget.bytes + recordBytes));
    } while (row < end && !budget.isSpent);
    return row;
  }

  protected writeRow(row: number): void {
    this.rows.load(row, this.found).write(this.plan.isKeysOnly, this.tag);
  }
}

export function expectedRows({ index }: MvccStore, plan: RangePlan): number {
  return plan.isCountOnly ? 0 : index.entriesIn(plan.range, plan.fetchLimit);
}

/**
 * Returns the response body of a standalone Range.
 * @param run - runs the steps of any request other than a plain Get. It may return null to abort.
 * @throws RequestError FutureRev, Compacted.
 */
export function rangeBody<Result extends Uint8Array | null>(
  mvcc: MvccStore,
  request: etcdserverpb.RangeRequest,
  run: (steps: Generator<void, Uint8Array>) => Result,
): Uint8Array | Result {
  const revision = mvcc.resolveRevision(request.revision);
  mvcc.counters.rangesTotal++;
  return readKey(mvcc, request, revision) ?? run(joinedRange(mvcc, request, revision));
}

function* joinedRange(
  mvcc: MvccStore,
  request: etcdserverpb.RangeRequest,
  revision: number,
): Generator<void, Uint8Array> {
  const budget = new SliceBudget(mvcc, mvcc.readSizes.smallBytes).timed();
  return yield* joinChunks(yield* readRange(mvcc, request, revision, budget));
}

/** Returns the body of the response in chunks. The caller keeps `revision` from being compacted. */
export function* readRange(
  mvcc: MvccStore,
  request: etcdserverpb.RangeRequest,
  revision: number,
  budget: SliceBudget,
): Generator<void, Uint8Array[]> {
  const scan = new RangeScan(new FoundRevision(mvcc, budget), request, revision);
  const { writer } = mvcc;
  yield* scan.select();
  const chunks: Uint8Array[] = [];
  for (let row = 0; row < scan.finalRows;) {
    row = scan.write(row);
    if (!budget.isSpent) break;
    chunks.push(writer.finish());
    yield budget.renew();
  }
  writer.raw(scan.trailer!);
  chunks.push(writer.finish());
  return chunks;
}

/** The fast path for one key without filters. Returns null for any other request. */
export function readKey(
  mvcc: MvccStore,
  request: etcdserverpb.RangeRequest,
  revision: number,
): Uint8Array | null {
  if (request.rangeEnd.length > 0 || hasFilter(request)) return null;
  const { index, slab } = mvcc;
  const id = index.find(request.key, 0, request.key.length);
  if (id < 0 || !index.findAt(id, revision)) return EMPTY_BYTES;
  if (request.countOnly) return rangeTrailer(mvcc.writer, 1, false);
  if (request.keysOnly) {
    new FoundRevision(mvcc, new SliceBudget(mvcc)).setFound(id).write(true);
    return rangeTrailer(mvcc.writer, 1, false);
  }
  const record = mvcc.recordAt(index.foundMain, index.foundSub);
  const { length } = record;
  const size = 3 + int64Size(length) + length;
  slab.reserve(size);
  const { bytes, offset } = slab;
  bytes[offset] = KVS;
  const end = copyBytes(bytes, writeCounter(bytes, offset + 1, length), record, 0, length);
  bytes[end] = COUNT;
  bytes[end + 1] = 1;
  return bytes.subarray(offset, offset + size);
}

/** Appends the `more` and `count` fields of a RangeResponse, and returns the contents of the writer. */
export function rangeTrailer(writer: ResponseWriter, count: number, hasMore: boolean): Uint8Array {
  writer.bool(MORE, hasMore);
  writer.counter(COUNT, count);
  return writer.finish();
}
