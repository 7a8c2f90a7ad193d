/**
 * The reads of one write: the ranges of a transaction, and `prev_kv`. Every member applies the write,
 * and applies it again when it replays its log, so the reads may take only a fixed amount of work.
 * Further reads are deferred: only the member that responds runs them, after the write, as a large
 * read (`PinnedRead`).
 */

import { EMPTY_BYTES } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import type { KeyRange } from "../mvcc/key-index.ts";
import type { MvccStore } from "../mvcc/mvcc-store.ts";
import { WRITE_READ_SLICES } from "../read-limits.ts";
import type { PinnedRange } from "./pinned-range.ts";
import { readKey, readRange } from "./range.ts";
import type { SliceBudget } from "./slice-budget.ts";
import type { TxnResponse } from "./txn-response.ts";

/** The share of a slice that is charged for a range scan, even if it finds nothing. */
const SCAN_SHARE = 1 / 32;

export type ResponseParts = (PinnedRange | Uint8Array)[];

export interface DeferredRead {
  readonly request: etcdserverpb.RangeRequest;
  readonly revision: number;
  /** If set, the read sees only those changes of `revision` that have a lower sub revision. */
  readonly beforeSub: number | null;
  /** The tag of the `prev_kv` field, or null for a Range. */
  readonly previousTag: number | null;
  /** The body of the operation's response, to which the result is appended. */
  readonly body: ResponseParts;
}

/** The response to a write whose reads have not all run. It can be passed to `pinRead` only once. */
export interface DeferredResponse {
  readonly reads: readonly DeferredRead[];
  /** A TxnResponse, or the body of a DeleteRangeResponse. */
  readonly layout: TxnResponse<PinnedRange> | ResponseParts;
}

export class WriteReads {
  readonly deferred: DeferredRead[] = [];
  readonly #mvcc: MvccStore;
  #remainingBytes: number;

  constructor(mvcc: MvccStore) {
    this.#mvcc = mvcc;
    this.#remainingBytes = WRITE_READ_SLICES * mvcc.readSizes.chunkBytes;
  }

  /** Whether further reads must be deferred. */
  get isSpent(): boolean {
    return this.#remainingBytes < 0;
  }

  /** Whether `range` has so many index entries that a read of it would be deferred. */
  isTooLong(range: KeyRange): boolean {
    const maxEntries = WRITE_READ_SLICES * this.#mvcc.readSizes.sliceKeys;
    return this.#mvcc.index.entriesIn(range, maxEntries) === maxEntries;
  }

  charge(bytes: number): void {
    this.#remainingBytes -= bytes;
  }

  /** Returns the body of a range's response, which has no parts if the range is deferred. */
  *range(request: etcdserverpb.RangeRequest, budget: SliceBudget): Generator<void, ResponseParts> {
    const mvcc = this.#mvcc;
    const revision = request.revision > 0 ? request.revision : mvcc.readRevision;
    const key = this.isSpent ? null : readKey(mvcc, request, revision);
    if (key !== null) {
      budget.bytes -= key.length;
      this.charge(key.length);
      return [key];
    }
    const { chunkBytes } = mvcc.readSizes;
    const steps = readRange(mvcc, request, revision, budget);
    for (this.charge(SCAN_SHARE * chunkBytes); !this.isSpent; this.charge(chunkBytes)) {
      const step = steps.next();
      if (step.done === true) {
        this.charge(step.value.at(-1)!.length);
        return step.value;
      }
      yield;
    }
    return this.#defer(request, revision, mvcc.changesCount, null, []);
  }

  /**
   * Defers the `prev_kv` of an operation, and returns `body`.
   * @param changesBefore - the number of changes that the write had made before the operation.
   */
  deferPrevious(
    { key, rangeEnd = EMPTY_BYTES }: { key: Uint8Array; rangeEnd?: Uint8Array },
    changesBefore: number,
    tag: number,
    body: ResponseParts,
  ): ResponseParts {
    const request = { ...etcdserverpb.createRangeRequest(), key, rangeEnd };
    const revision = this.#mvcc.revision + Math.sign(changesBefore);
    return this.#defer(request, revision, changesBefore, tag, body);
  }

  #defer(
    request: etcdserverpb.RangeRequest,
    revision: number,
    changesBefore: number,
    previousTag: number | null,
    body: ResponseParts,
  ): ResponseParts {
    const beforeSub = revision > this.#mvcc.revision ? changesBefore : null;
    this.deferred.push({ request, revision, beforeSub, previousTag, body });
    return body;
  }
}
