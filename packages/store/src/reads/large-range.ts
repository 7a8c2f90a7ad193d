/**
 * A range that is too large to be read in one go: the walk through the key index, in slices between
 * which the store goes on. It finds what the answer has, at one revision, and leaves the records to
 * a reader; a keys_only answer it makes itself, of the index alone.
 *
 * Whoever walks holds compactions off (`MvccStore.holdRevisions`): revisions must stay in the index
 * until the walk is over, and records until the reader sees them.
 */

import { assert } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { FoundRevision } from "../kv/found-revision.ts";
import {
  hasDefaultOrder,
  hasFilter,
  hasKeyOrder,
  keepsLease,
  type RangeReader,
} from "../kv/range.ts";
import type { RangeStreamParts } from "../kv/range-stream.ts";
import type { KeyRange } from "../mvcc/key-index.ts";
import { keyBehind, requestedRange } from "../mvcc/key-range.ts";
import type { MvccStore } from "../mvcc/mvcc-store.ts";
import {
  INDEX_RECORD_BYTES,
  LISTED_BYTES,
  type ReadSizes,
  SLICE_GROWTH_KEYS,
  SORTED_BYTES,
} from "../read-limits.ts";
import {
  type RecordForm,
  type RecordList,
  RecordListBuilder,
  type RecordOrder,
} from "./record-list.ts";

type RangeRequest = etcdserverpb.RangeRequest;
const { SortOrder, SortTarget } = etcdserverpb;

export interface LargeRangeSink {
  /** Records that the answer has next. */
  list(list: RecordList): void;
  /** Bytes that the answer has next. */
  bytes(piece: Uint8Array): void;
}

export class LargeRange {
  /** For the header of the answer. */
  readonly revision: number;
  /** What a reader makes of the lists; null where there will be none. */
  readonly form: RecordForm | null;
  /** Memory that the walk fills, about and at most: with the lists, or with the answer itself. */
  readonly heldBytes: number;
  readonly #parts: RangeStreamParts;
  readonly #mvcc: MvccStore;
  readonly #ranges: RangeReader;
  readonly #request: RangeRequest;
  readonly #range: KeyRange;
  readonly #readRevision: number;
  readonly #found: FoundRevision;

  /**
   * `checkRange` must have passed; the request's bytes are kept.
   * @throws RequestError FutureRev, Compacted.
   */
  constructor(parts: RangeStreamParts, request: RangeRequest) {
    const { mvcc } = parts;
    assert(request.rangeEnd.length > 0, "a single key is no large range");
    this.#parts = parts;
    this.#mvcc = mvcc;
    this.#ranges = parts.ranges;
    this.#request = request;
    this.#range = requestedRange(request.key, request.rangeEnd);
    this.#readRevision = mvcc.resolveRevision(request.revision);
    this.#found = new FoundRevision(mvcc);
    this.revision = mvcc.revision;
    // What the index has newest is counted fast, and is near enough for older revisions.
    let keysCount = mvcc.index.count(this.#range, Number.POSITIVE_INFINITY);
    if (request.limit > 0 && hasDefaultOrder(request)) {
      keysCount = Math.min(keysCount, request.limit);
    }
    const isFromIndex =
      request.countOnly ||
      (request.keysOnly && hasKeyOrder(request) && keysCount <= mvcc.readSizes.indexAnswerKeys);
    this.form = isFromIndex ? null : formOf(request, mvcc.readSizes.pieceBytes, keysCount);
    if (request.countOnly) this.heldBytes = 0;
    else if (isFromIndex) this.heldBytes = keysCount * INDEX_RECORD_BYTES;
    else this.heldBytes = keysCount * (hasKeyOrder(request) ? LISTED_BYTES : SORTED_BYTES);
  }

  /**
   * Walks, and gives what it finds to the sink; returns what the answer has behind the records, or
   * null where the store was replaced meanwhile, so that the range has to be read anew.
   * @param firstUnseen - records from this revision on are handed over themselves, because the
   * reader may not see them.
   */
  *walk(sink: LargeRangeSink, firstUnseen: number): Generator<void, Uint8Array | null> {
    const request = this.#request;
    if (request.countOnly) return this.#finish(yield* this.#count(), false);
    const limit = request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY;
    // In these cases etcd stops behind the limit, and sorts what it has.
    const foundLimit = hasFilter(request) || !hasDefaultOrder(request) ? Infinity : limit + 1;
    const listedLimit = hasKeyOrder(request) ? limit : Infinity;
    const isFiltered = hasFilter(request);
    const lists = this.form === null ? null : new ListWriter(this.form, sink, this.#mvcc.readSizes);
    const { index, writer } = this.#mvcc;
    const found = this.#found;
    const sliceIds = new Int32Array(this.#mvcc.readSizes.sliceKeys);
    let sliceKeys = 0;
    let start: Uint8Array | null = this.#range.start;
    let foundCount = 0;
    let selectedCount = 0;
    while (start !== null && foundCount < foundLimit) {
      sliceKeys = Math.min(sliceKeys + SLICE_GROWTH_KEYS, sliceIds.length);
      const ids = sliceIds.subarray(0, sliceKeys);
      const count = index.cursor({ start, end: this.#range.end }).take(ids);
      index.touch(ids, count);
      start = count < ids.length ? null : keyBehind(index.keyBytes(ids[count - 1]!));
      for (let i = 0; i < count && foundCount < foundLimit; i++) {
        const id = ids[i]!;
        if (!index.findAt(id, this.#readRevision)) continue;
        foundCount++;
        found.set(id, index.foundMain, index.foundSub);
        if (isFiltered && !found.passes(request)) continue;
        if (++selectedCount > listedLimit) continue;
        if (lists === null) this.#ranges.writeKey(request, id, found.main, found.sub);
        else if (found.main < firstUnseen) lists.add(found, this.#sortNumber());
        else lists.hand(this.#mvcc.recordAt(found.main, found.sub).slice(), this.#sortNumber());
      }
      // The writer is everybody's, so nothing may stay in it over a yield.
      if (writer.position > 0) sink.bytes(writer.finish());
      yield;
      if (this.#isOutdated) return null;
    }
    lists?.flush();
    const count = foundCount === foundLimit ? yield* this.#count() : foundCount;
    return this.#finish(count, selectedCount > limit);
  }

  /** The index is no longer that of the records in the backend. */
  get #isOutdated(): boolean {
    return this.#parts.mvcc !== this.#mvcc;
  }

  #finish(count: number, isMore: boolean): Uint8Array | null {
    return this.#isOutdated ? null : this.#ranges.finish(count, isMore);
  }

  /** Of the found revision, what the reader is to sort by. */
  #sortNumber(): number {
    return this.form?.order.by === "number" ? this.#found.sortNumber(this.#request.sortTarget) : 0;
  }

  #count(): Generator<void, number> {
    const { index, readSizes } = this.#mvcc;
    return index.countInSlices(this.#range, this.#readRevision, readSizes.sliceKeys);
  }
}

/** Gives full lists to the sink. */
class ListWriter {
  readonly #sink: LargeRangeSink;
  readonly #isNumbered: boolean;
  readonly #listRecords: number;
  #builder: RecordListBuilder;
  #isFirst = true;

  constructor(form: RecordForm, sink: LargeRangeSink, sizes: ReadSizes) {
    this.#sink = sink;
    this.#listRecords = sizes.listRecords;
    this.#isNumbered = form.order.by === "number";
    this.#builder = this.#newBuilder(sizes.firstListRecords);
  }

  add(found: FoundRevision, sortNumber: number): void {
    this.#builder.add(found.main, found.sub, sortNumber);
    if (this.#builder.isFull) this.flush();
  }

  hand(record: Uint8Array, sortNumber: number): void {
    this.#builder.hand(record, sortNumber);
    if (this.#builder.isFull) this.flush();
  }

  flush(): void {
    if (this.#builder.isEmpty) return;
    this.#sink.list(this.#builder.take());
    if (this.#isFirst) this.#builder = this.#newBuilder(this.#listRecords);
    this.#isFirst = false;
  }

  #newBuilder(capacity: number): RecordListBuilder {
    return new RecordListBuilder({ capacity, isNumbered: this.#isNumbered });
  }
}

function formOf(request: RangeRequest, pieceBytes: number, maxRecords: number): RecordForm {
  return {
    order: orderOf(request),
    limit: request.limit > 0 ? request.limit : Number.POSITIVE_INFINITY,
    hasValues: !request.keysOnly,
    hasLeases: keepsLease(request),
    pieceBytes,
    maxRecords,
  };
}

/** Without an order etcd sorts ascending by any target but KEY. */
function orderOf(request: RangeRequest): RecordOrder {
  const isDescending = request.sortOrder === SortOrder.DESCEND;
  if (request.sortTarget === SortTarget.KEY) return { by: "listed", isDescending };
  return { by: request.sortTarget === SortTarget.VALUE ? "value" : "number", isDescending };
}
