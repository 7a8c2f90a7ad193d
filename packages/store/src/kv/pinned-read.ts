/**
 * A Range or a read-only Txn whose response is too large to build in memory. `select` finds the
 * keys; the caller then fetches the records of each range as fast as its client accepts them.
 *
 * The read holds no backend transaction. It delays later compactions instead, until the caller runs
 * `retain` to copy the records that they would delete.
 */

import type { etcdserverpb } from "@kvorum/proto";
import { finishSteps } from "../finish-steps.ts";
import type { MvccStore, RecordSource } from "../mvcc/mvcc-store.ts";
import { FoundRevision } from "./found-revision.ts";
import { PinnedRange } from "./pinned-range.ts";
import { expectedRows } from "./range.ts";
import { planRange } from "./range-plan.ts";
import { ROW_BYTES } from "./selection.ts";
import { SliceBudget } from "./slice-budget.ts";
import { runTxn } from "./txn.ts";
import { layOutTxn, type TxnResponse } from "./txn-response.ts";

export type ReadRequest = etcdserverpb.RangeRequest | etcdserverpb.TxnRequest;

/** A record of a response: the index of its range in `PinnedRead.ranges`, and its row. */
export interface RecordPosition {
  readonly range: number;
  readonly row: number;
}

/** Approximate memory of a range apart from its rows, and of a row while it is being sorted. */
const RANGE_OVERHEAD_BYTES = 1024;
const SORTED_ROW_BYTES = 2 * ROW_BYTES + 20;

export class PinnedRead {
  /** For the response header. */
  readonly revision: number;
  /** In response order. `select` appends to it. */
  readonly ranges: PinnedRange[] = [];
  readonly #found: FoundRevision;
  readonly #request: ReadRequest;
  #txn: TxnResponse<PinnedRange> | null = null;
  /** The compaction that the read has caught up with. Later compactions wait. */
  #compactRevision: number;
  #releaseRevisions: () => void;
  /** The contents of a store that has been replaced. */
  #view: (RecordSource & { close(): void }) | null = null;
  #isDetached = false;

  /** The request must have passed `checkRange` or `checkTxn`, and must not be modified. */
  constructor(mvcc: MvccStore, request: ReadRequest) {
    this.revision = mvcc.revision;
    this.#found = new FoundRevision(mvcc, new SliceBudget(mvcc));
    this.#request = request;
    this.#compactRevision = mvcc.compactRevision;
    this.#releaseRevisions = mvcc.holdRevisions();
  }

  /** Must be started before the store changes. @throws RequestError FutureRev, Compacted. */
  *select(): Generator<void, void> {
    const request = this.#request;
    const { budget, mvcc } = this.#found;
    if ("key" in request) {
      yield* this.#selectRange(request, mvcc.resolveRevision(request.revision));
      return;
    }
    this.#txn = yield* runTxn<PinnedRange>(mvcc, request, {
      budget,
      revision: this.revision,
      range: (range, revision) => this.#selectRange(range, revision),
    });
  }

  *#selectRange(
    request: etcdserverpb.RangeRequest,
    revision: number,
  ): Generator<void, (PinnedRange | Uint8Array)[]> {
    const range = new PinnedRange(this.#found, request, revision);
    this.ranges.push(range);
    yield* range.select();
    // A copy, so that a slow client does not keep a shared slab alive.
    range.trailer = range.trailer!.slice();
    return [range, range.trailer];
  }

  /** The body of the response. Each range stands for its records, and must have its `length` set. */
  layOut(): (PinnedRange | Uint8Array)[] {
    if (this.#txn === null) return [this.ranges[0]!, this.ranges[0]!.trailer!];
    const parts: (PinnedRange | Uint8Array)[] = [];
    layOutTxn(this.#txn, parts);
    return parts;
  }

  /** Whether the read is delaying a compaction or keeping a replaced store open. */
  get pinsStore(): boolean {
    if (this.#isDetached) return this.#view !== null;
    return this.#found.mvcc.compactRevision > this.#compactRevision;
  }

  /**
   * Copies the records that would be lost, so that the read no longer pins the store. `select` must
   * have finished. The generator may be abandoned, and must be if `detach` is called.
   *
   * @param start - earlier records are no longer needed.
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
      if (!isDetached && compactRevision <= range.revision) continue;
      if (!(yield* range.retain(i === start.range ? start.row : 0, isAtRisk, reserve))) return;
    }
    this.release();
    this.#compactRevision = compactRevision;
    if (!isDetached) this.#releaseRevisions = mvcc.holdRevisions(compactRevision);
  }

  /**
   * Switches to a view of the backend, before a snapshot replaces the store. `select` must have
   * finished. Records that are not committed yet, and therefore not in the view, are copied now.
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

/** Estimates the memory that `select` needs. For a transaction, this is the larger branch. */
export function* estimateSelection(mvcc: MvccStore, request: ReadRequest): Generator<void, number> {
  if ("key" in request) {
    const plan = planRange(request);
    const rowBytes = plan.sort === null ? ROW_BYTES : SORTED_ROW_BYTES;
    return RANGE_OVERHEAD_BYTES + expectedRows(mvcc, plan) * rowBytes;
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
