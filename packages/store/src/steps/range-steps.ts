/**
 * A range in steps, for one inside a transaction: its answer is part of a larger one, so it is made
 * whole and in memory. Reads one revision, whatever is written between the steps; whoever runs it
 * keeps compactions away.
 */

import { compareBytes, concatBytes } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { FoundRevision } from "../kv/found-revision.ts";
import {
  FoundKeys,
  hasDefaultOrder,
  hasFilter,
  hasKeyOrder,
  type RangeReader,
} from "../kv/range.ts";
import type { KeyRange } from "../mvcc/key-index.ts";
import { keyBehind, requestedRange } from "../mvcc/key-range.ts";
import type { MvccStore } from "../mvcc/mvcc-store.ts";
import { slicedSort } from "../sliced-sort.ts";

type RangeRequest = etcdserverpb.RangeRequest;
const { SortOrder, SortTarget } = etcdserverpb;

/** Comparisons of values, each of which may be long, between two yields. */
const VALUE_SORT_STEPS = 2000;

/** The body of the answer at `revision`, which must be readable. */
export function* readRangeInSteps(
  parts: { mvcc: MvccStore; ranges: RangeReader },
  request: RangeRequest,
  revision: number,
): Generator<void, Uint8Array> {
  const { mvcc, ranges } = parts;
  const range = requestedRange(request.key, request.rangeEnd);
  mvcc.counters.rangesTotal++;
  if (request.countOnly) return ranges.finish(yield* countInSteps(mvcc, range, revision), false);
  const limit = Math.max(0, request.limit);
  const isShort = limit !== 0 && !hasFilter(request) && hasDefaultOrder(request);
  const found = yield* findInSteps(mvcc, range, {
    revision,
    maxFound: isShort ? limit + 1 : Number.POSITIVE_INFINITY,
  });
  const count =
    isShort && found.count > limit ? yield* countInSteps(mvcc, range, revision) : found.count;
  const selected = yield* selectInSteps(mvcc, request, found);
  const isMore = limit !== 0 && selected.length > limit;
  const end = isMore ? limit : selected.length;
  const { writer, readSizes } = mvcc;
  const pieces: Uint8Array[] = [];
  for (let i = 0; i < end; i++) {
    const at = selected[i]!;
    ranges.writeKey(request, found.ids[at]!, found.mains[at]!, found.subs[at]!);
    if (i % mvcc.stepKeys === mvcc.stepKeys - 1 || writer.position >= readSizes.pieceBytes) {
      pieces.push(writer.finish());
      yield;
    }
  }
  pieces.push(ranges.finish(count, isMore));
  return yield* joinInSteps(pieces);
}

/** The same as `concatBytes`. */
export function* joinInSteps(pieces: readonly Uint8Array[]): Generator<void, Uint8Array> {
  if (pieces.length === 1) return pieces[0]!;
  let length = 0;
  for (const piece of pieces) length += piece.length;
  if (length <= JOINED_BYTES) return concatBytes(pieces);
  const whole = new Uint8Array(length);
  let position = 0;
  let copiedBytes = 0;
  for (const piece of pieces) {
    for (let start = 0; start < piece.length; start += JOINED_BYTES) {
      const part = piece.subarray(start, start + JOINED_BYTES);
      whole.set(part, position);
      position += part.length;
      copiedBytes += part.length;
      if (copiedBytes < JOINED_BYTES) continue;
      copiedBytes = 0;
      yield;
    }
  }
  return whole;
}

/** Keys that are looked at first, however few are wanted: some may be deleted. */
const FEWEST_KEYS = 16;

/** Bytes copied between two yields. */
const JOINED_BYTES = 1 << 20;

function* countInSteps(
  { index, readSizes }: MvccStore,
  range: KeyRange,
  revision: number,
): Generator<void, number> {
  let { start } = range;
  let count = 0;
  for (;;) {
    count += index.countSome({ start, end: range.end }, revision, readSizes.sliceKeys);
    if (index.countedTo === null) return count;
    start = index.countedTo;
    yield;
  }
}

function* findInSteps(
  { index, readSizes }: MvccStore,
  range: KeyRange,
  { revision, maxFound }: { revision: number; maxFound: number },
): Generator<void, FoundKeys> {
  const found = new FoundKeys();
  let ids = new Int32Array(Math.min(readSizes.sliceKeys, Math.max(maxFound, FEWEST_KEYS)));
  let start: Uint8Array = range.start;
  for (;;) {
    const count = index.cursor({ start, end: range.end }).take(ids);
    index.touch(ids, count);
    for (let i = 0; i < count; i++) {
      if (!index.findAt(ids[i]!, revision)) continue;
      found.add(ids[i]!, index.foundMain, index.foundSub);
      if (found.count === maxFound) return found;
    }
    if (count < ids.length) return found;
    start = keyBehind(index.keyBytes(ids[count - 1]!));
    // There are many deleted ones, so small steps would take long.
    if (ids.length < readSizes.sliceKeys) ids = new Int32Array(readSizes.sliceKeys);
    yield;
  }
}

/** What passes the filters, in the order asked for: places in `found`. */
function* selectInSteps(
  mvcc: MvccStore,
  request: RangeRequest,
  found: FoundKeys,
): Generator<void, Uint32Array> {
  const revision = new FoundRevision(mvcc);
  const at = (i: number): FoundRevision =>
    revision.set(found.ids[i]!, found.mains[i]!, found.subs[i]!);
  const { stepKeys } = mvcc;
  const filters = hasFilter(request);
  const isSorted = !hasKeyOrder(request) && request.sortTarget !== SortTarget.KEY;
  const isByValue = isSorted && request.sortTarget === SortTarget.VALUE;
  const numbers = new Float64Array(isSorted && !isByValue ? found.count : 0);
  const values: Uint8Array[] = [];
  const selected = new Uint32Array(found.count);
  let count = 0;
  for (let i = 0; i < found.count; i++) {
    if (!filters || at(i).passes(request)) {
      selected[count++] = i;
      if (isByValue) {
        const { bytes, valueStart, valueEnd } = at(i).record();
        values[i] = bytes.slice(valueStart, valueEnd);
      } else if (isSorted) numbers[i] = at(i).sortNumber(request.sortTarget);
    }
    if (i % stepKeys === stepKeys - 1) yield;
  }
  const places = selected.subarray(0, count);
  const isDescending = request.sortOrder === SortOrder.DESCEND;
  if (!isSorted) return isDescending && !hasKeyOrder(request) ? places.reverse() : places;
  const sign = isDescending ? -1 : 1;
  if (!isByValue) {
    return yield* slicedSort(places, (a, b) => sign * (numbers[a]! - numbers[b]!));
  }
  const byValue = (a: number, b: number): number => sign * compareBytes(values[a]!, values[b]!);
  return yield* slicedSort(places, byValue, VALUE_SORT_STEPS);
}
