/**
 * A Range, a read-only Txn or the deferred reads of a write, whose response is too large to build in
 * memory. `select` finds the keys. The caller then fetches the records of each range as fast as its
 * client accepts them.
 *
 * The read holds no backend transaction. Instead, it delays later compactions until the caller runs
 * `retain`, which copies the records that those compactions would delete.
 */

import { finishSteps } from "@kvorum/base";
import type { etcdserverpb } from "@kvorum/proto";
import type { MvccStore, RecordSource } from "../mvcc/mvcc-store.ts";
import { FoundRevision } from "./found-revision.ts";
import { PinnedRange } from "./pinned-range.ts";
import { expectedRows } from "./range.ts";
import { planRange } from "./range-plan.ts";
import { ROW_BYTES } from "./selection.ts";
import { SliceBudget } from "./slice-budget.ts";
import { partsOf, readTxn } from "./txn.ts";
import type { DeferredResponse, ResponseParts } from "./write-reads.ts";

export type ReadRequest = etcdserverpb.RangeRequest | etcdserverpb.TxnRequest | DeferredResponse;

/**
 * The position of a record in a response. `range` is an index into `PinnedRead.ranges`, and `row`
 * is the row within that range.
 */
export interface RecordPosition {
  readonly range: number;
  readonly row: number;
}

/**
 * RANGE_OVERHEAD_BYTES is the approximate memory used by a range, excluding its rows.
 * SORTED_ROW_BYTES is the approximate memory used by a row during sorting.
 */
const RANGE_OVERHEAD_BYTES = 1024;
const SORTED_ROW_BYTES = 2 * ROW_BYTES + 20;

export class PinnedRead {
  /** For the response header. */
  readonly revision: number;
  /** The ranges of the response, in response order. `select` appends to this array. */
  readonly ranges: PinnedRange[] = [];
  readonly #found: FoundRevision;
  readonly #request: ReadRequest;
  #layout: DeferredResponse["layout"] = [];
  /**
   * The revision of the latest compaction that this read allows to proceed. Later compactions are
   * delayed.
   */
  #compactRevision: number;
  #releaseRevisions: () => void;
  /** A view of the old store's contents, if the store has been replaced. */
  #view: (RecordSource & { close(): void }) | null = null;
  #isDetached = false;

  /**
   * The request must have passed `checkRange` or `checkTxn`, and must not be modified. A write's
   * response must be pinned before the next entry is applied.
   */
  constructor(mvcc: MvccStore, request: ReadRequest) {
    this.revision = mvcc.revision;
    this.#found = new FoundRevision(mvcc, new SliceBudget(mvcc).timed());
    this.#request = request;
    this.#compactRevision = mvcc.compactRevision;
    this.#releaseRevisions = mvcc.holdRevisions();
  }

  /**
   * Finds the keys of the response. Except for a write's response, the caller must start this
   * generator before the store changes.
   * @throws RequestError FutureRev, Compacted.
   */
  *select(): Generator<void, void> {
    const request = this.#request;
    const { budget, mvcc } = this.#found;
    if ("key" in request) {
      this.#layout = yield* this.#selectRange(request, mvcc.resolveRevision(request.revision));
    } else if ("reads" in request) {
      yield* this.#selectDeferred(request);
    } else {
      this.#layout = yield* readTxn(mvcc, request, {
        budget,
        revision: this.revision,
        range: (range, revision) => this.#selectRange(range, revision),
      });
    }
  }

  *#selectDeferred({ reads, layout }: DeferredResponse): Generator<void, void> {
    const { budget } = this.#found;
    for (const { request, revision, beforeSub, previousTag, body } of reads) {
      const [range, trailer] = yield* this.#selectRange(request, revision, beforeSub, previousTag);
      body.push(range);
      if (previousTag === null) body.push(trailer);
      if (--budget.records < 0 || budget.isSpent) yield budget.renew();
    }
    this.#layout = layout;
  }

  *#selectRange(
    request: etcdserverpb.RangeRequest,
    revision: number,
    beforeSub: number | null = null,
    tag: number | null = null,
  ): Generator<void, [PinnedRange, Uint8Array]> {
    const range = new PinnedRange(this.#found, request, revision);
    range.beforeSub = beforeSub;
    if (tag !== null) range.tag = tag;
    this.ranges.push(range);
    yield* range.select();
    // Copy the trailer, so that a slow client does not keep a shared slab alive.
    range.trailer = range.trailer!.slice();
    return [range, range.trailer];
  }

  /**
   * Returns the parts of the response body. Each PinnedRange in the result is a placeholder for its
   * records. The caller must set every range's `length` first.
   */
  layOut(): ResponseParts {
    return partsOf(this.#layout);
  }

  /** Whether the read is delaying a compaction or keeping a replaced store open. */
  get pinsStore(): boolean {
    if (this.#isDetached) return this.#view !== null;
    return this.#found.mvcc.compactRevision > this.#compactRevision;
  }

  /**
   * Copies to memory the records that a compaction or store replacement would delete, so that the
   * read no longer pins the store. `select` must have finished. The caller may abandon the
   * generator at any time, and must abandon it if `detach` is called.
   * @param start - the first record that is still needed.
   * @param reserve - accounts for memory. If it returns false, the read still pins the store.
   */
  *retain(start: RecordPosition, reserve: (bytes: number) => boolean): Generator<void, void> {
    const { mvcc } = this.#found;
    const { compactRevision, index } = mvcc;
    const isDetached = this.#isDetached;
    const isAtRisk = (id: number, main: number, sub: number): boolean =>
      isDetached || (main <= compactRevision && !index.survives(id, main, sub, compactRevision));
    for (let i = start.range; i < this.ranges.length; i++) {
      const range = this.ranges[i]!;
      // A compaction at a write's revision deletes records that were current in the middle of it.
      const safeRevision = range.revision - (range.beforeSub === null ? 0 : 1);
      if (!isDetached && compactRevision <= safeRevision) continue;
      if (!(yield* range.retain(i === start.range ? start.row : 0, isAtRisk, reserve))) return;
    }
    this.release();
    this.#compactRevision = compactRevision;
    if (!isDetached) this.#releaseRevisions = mvcc.holdRevisions(compactRevision);
  }

  /**
   * Switches the read to a view of the backend before a snapshot replaces the store. `select` must
   * have finished. The view does not contain uncommitted records, so this method copies them to
   * memory.
   */
  detach(
    backend: {
      readonly firstPendingRevision: number;
      openRevisions(): RecordSource & { close(): void };
    },
    charge: (bytes: number) => void,
  ): void {
    if (this.#isDetached) return;
    const { firstPendingRevision } = backend;
    const reserve = (bytes: number): boolean => {
      charge(bytes);
      return true;
    };
    for (const range of this.ranges) {
      if (range.revision < firstPendingRevision) continue;
      finishSteps(range.retain(0, (_id, main) => main >= firstPendingRevision, reserve));
    }
    this.#view = backend.openRevisions();
    this.#found.source = this.#view;
    this.#isDetached = true;
  }

  /** Must be called when the read is finished or canceled. Idempotent. */
  release(): void {
    this.#releaseRevisions();
    this.#view?.close();
    this.#view = null;
  }
}

/**
 * Estimates the memory that `select` needs. For a transaction, returns the estimate for the larger
 * branch.
 */
export function* estimateSelection(mvcc: MvccStore, request: ReadRequest): Generator<void, number> {
  if ("key" in request) {
    const plan = planRange(request);
    const rowBytes = plan.sort === null ? ROW_BYTES : SORTED_ROW_BYTES;
    return RANGE_OVERHEAD_BYTES + expectedRows(mvcc, plan) * rowBytes;
  }
  if ("reads" in request) {
    let bytes = 0;
    for (const read of request.reads) {
      bytes += yield* estimateSelection(mvcc, read.request);
      yield;
    }
    return bytes;
  }
  let largest = 0;
  for (const ops of [request.success, request.failure]) {
    let bytes = 0;
    for (const { requestRange, requestTxn } of ops) {
      const nested = requestRange ?? requestTxn;
      if (nested !== null) bytes += yield* estimateSelection(mvcc, nested);
      yield;
    }
    largest = Math.max(largest, bytes);
  }
  return largest;
}
