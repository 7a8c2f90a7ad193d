/**
 * Transactions and deletions of many keys, in steps: the same as `TxnRunner`, which does them in one
 * go, and the same answers. Between the steps the write is paused, or, for a transaction that only
 * reads, others may write: it then reads the revision that it began with.
 */

import { compareBytes, concatBytes, EMPTY_BYTES } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { FoundRevision } from "../kv/found-revision.ts";
import type { RangeReader } from "../kv/range.ts";
import {
  addResponse,
  beginTxnBody,
  DELETE_PREVIOUS,
  deletedField,
  EMPTY_HEADER,
  isOfValue,
  OP_DELETE,
  OP_RANGE,
  OP_TXN,
  operationHeader,
  order,
  resultHolds,
  type TxnPath,
  type TxnRunner,
} from "../kv/txn.ts";
import { keyBehind, requestedRange } from "../mvcc/key-range.ts";
import type { MvccStore } from "../mvcc/mvcc-store.ts";
import { joinInSteps, readRangeInSteps } from "./range-steps.ts";

type TxnRequest = etcdserverpb.TxnRequest;
type Compare = etcdserverpb.Compare;
const { CompareTarget } = etcdserverpb;

export interface TxnStepsParts {
  readonly mvcc: MvccStore;
  readonly ranges: RangeReader;
  readonly txns: TxnRunner;
}

/** A request on keys; of a single one where `rangeEnd` is empty. */
interface KeysRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** Does the range hold more keys than are soon done? */
export function isLargeRange(mvcc: MvccStore, { key, rangeEnd }: KeysRequest): boolean {
  if (rangeEnd.length === 0) return false;
  return mvcc.index.hasMoreKeys(requestedRange(key, rangeEnd), mvcc.readSizes.smallKeys);
}

/** Does it answer records that may be long together? */
export function isLongRange(mvcc: MvccStore, request: etcdserverpb.RangeRequest): boolean {
  const { smallRecords } = mvcc.readSizes;
  if (request.rangeEnd.length === 0 || request.countOnly) return false;
  return (
    (request.limit <= 0 || request.limit > smallRecords) && recordsOf(mvcc, request) > smallRecords
  );
}

/** Does it delete many keys, or answer records that may be long together? */
export function isLargeDelete(mvcc: MvccStore, request: etcdserverpb.DeleteRangeRequest): boolean {
  if (isLargeRange(mvcc, request)) return true;
  return request.prevKv && recordsOf(mvcc, request) > mvcc.readSizes.smallRecords;
}

/**
 * Is there a large range anywhere in it, are there very many operations, or records that may be long
 * together?
 */
export function isLargeTxn(mvcc: MvccStore, request: TxnRequest): boolean {
  return (
    hasLargePart(mvcc, request) || answeredRecords(mvcc, request) > mvcc.readSizes.smallRecords
  );
}

/** Does it look at very many keys, or have very many operations, however short the answer is? */
export function hasLargePart(mvcc: MvccStore, request: TxnRequest): boolean {
  for (const compare of request.compare) if (isLargeRange(mvcc, compare)) return true;
  return hasLargeOperation(mvcc, request.success) || hasLargeOperation(mvcc, request.failure);
}

function hasLargeOperation(mvcc: MvccStore, ops: readonly etcdserverpb.RequestOp[]): boolean {
  if (ops.length > mvcc.readSizes.smallKeys) return true;
  for (const { requestRange, requestDeleteRange, requestTxn } of ops) {
    const keys = requestRange ?? requestDeleteRange;
    if (keys !== null && isLargeRange(mvcc, keys)) return true;
    if (requestTxn !== null && hasLargePart(mvcc, requestTxn)) return true;
  }
  return false;
}

/** How many records with their values it answers at most; exact only up to `smallRecords`. */
function answeredRecords(mvcc: MvccStore, { success, failure }: TxnRequest): number {
  const ofBranch = (ops: readonly etcdserverpb.RequestOp[]): number => {
    let count = 0;
    for (const { requestRange, requestPut, requestDeleteRange, requestTxn } of ops) {
      if (requestRange !== null) {
        const { countOnly, keysOnly, limit } = requestRange;
        if (countOnly || keysOnly) continue;
        const found = recordsOf(mvcc, requestRange);
        count += limit > 0 ? Math.min(limit, found) : found;
      } else if (requestPut !== null) count += requestPut.prevKv ? 1 : 0;
      else if (requestDeleteRange !== null) {
        count += requestDeleteRange.prevKv ? recordsOf(mvcc, requestDeleteRange) : 0;
      } else if (requestTxn !== null) count += answeredRecords(mvcc, requestTxn);
    }
    return count;
  };
  return Math.max(ofBranch(success), ofBranch(failure));
}

/** Keys of the range, counted no further than one more than `smallRecords`. */
function recordsOf({ index, readSizes }: MvccStore, { key, rangeEnd }: KeysRequest): number {
  if (rangeEnd.length === 0) return 1;
  const range = requestedRange(key, rangeEnd);
  let count = 0;
  while (count <= readSizes.smallRecords && index.hasMoreKeys(range, count)) count++;
  return count;
}

/** Like `TxnRunner.delete`. A write must be open. */
export function* deleteInSteps(
  mvcc: MvccStore,
  request: etcdserverpb.DeleteRangeRequest,
): Generator<void, Uint8Array> {
  const { writer } = mvcc;
  const pieces: Uint8Array[] = [EMPTY_BYTES];
  const range = requestedRange(request.key, request.rangeEnd);
  const steps = mvcc.deleteInSteps(range, request.prevKv ? DELETE_PREVIOUS : 0);
  for (;;) {
    const step = steps.next();
    if (writer.position > 0) pieces.push(writer.finish());
    if (step.done !== true) {
      yield;
      continue;
    }
    if (step.value === 0) return EMPTY_BYTES;
    pieces[0] = deletedField(step.value);
    return yield* joinInSteps(pieces);
  }
}

/**
 * Like `TxnRunner.run`.
 * @param pinned - the revision to read, of a transaction that only reads; null where a write is open
 */
export function* runTxnInSteps(
  parts: TxnStepsParts,
  request: TxnRequest,
  pinned: number | null,
): Generator<void, Uint8Array> {
  const path = yield* evaluate(parts.mvcc, request, pinned ?? parts.mvcc.revision);
  parts.txns.check(path);
  return yield* execute(parts, path, pinned);
}

/** A transaction of which some operations have run, and the pieces of its answer so far. */
export interface BegunTxn {
  readonly path: TxnPath;
  readonly pieces: Uint8Array[];
  /** In `path.ops`, the first that has not run. */
  readonly next: number;
}

/**
 * Like `TxnRunner.run`, until the answer gets long: most transactions that read have short ones, and
 * steps would cost them more than all the rest. The rest is for `finishTxnInSteps`.
 * @param request - without a large part
 */
export function beginTxn(parts: TxnStepsParts, request: TxnRequest): Uint8Array | BegunTxn {
  const { mvcc, ranges, txns } = parts;
  const path = txns.prepare(request);
  const pieces = beginTxnBody(path);
  let nested = 0;
  let madeBytes = 0;
  for (let next = 0; next < path.ops.length; next++) {
    const op = path.ops[next]!;
    const { requestRange } = op;
    if (madeBytes >= mvcc.readSizes.pieceBytes || isLongOperation(mvcc, op)) {
      return { path, pieces, next };
    }
    if (op.requestTxn !== null) {
      addResponse(pieces, OP_TXN, EMPTY_HEADER, txns.execute(path.nested[nested++]!));
    } else if (requestRange !== null && requestRange.rangeEnd.length > 0) {
      const body = ranges.readSmall(requestRange);
      if (body === null) {
        // It counts when it is read.
        mvcc.counters.rangesTotal--;
        return { path, pieces, next };
      }
      addResponse(pieces, OP_RANGE, operationHeader(mvcc.readRevision), body);
    } else txns.runOperation(op, pieces);
    madeBytes += pieces.at(-1)!.length;
  }
  return concatBytes(pieces);
}

/** Of those whose answers cannot be left when they get long: may this one be? */
function isLongOperation(
  mvcc: MvccStore,
  { requestDeleteRange, requestTxn }: etcdserverpb.RequestOp,
): boolean {
  if (requestDeleteRange !== null) return isLargeDelete(mvcc, requestDeleteRange);
  return requestTxn !== null && answeredRecords(mvcc, requestTxn) > mvcc.readSizes.smallRecords;
}

/** The body of the whole answer. The write is still open. */
export function* finishTxnInSteps(
  parts: TxnStepsParts,
  begun: BegunTxn,
): Generator<void, Uint8Array> {
  yield;
  return yield* execute(parts, begun.path, null, begun);
}

/** Runs the operations of a path, and returns the body of the answer. */
export function* execute(
  parts: TxnStepsParts,
  path: TxnPath,
  pinned: number | null,
  begun: Omit<BegunTxn, "path"> = { pieces: beginTxnBody(path), next: 0 },
): Generator<void, Uint8Array> {
  const { mvcc, ranges, txns } = parts;
  const { pieces } = begun;
  let nested = 0;
  for (let i = 0; i < begun.next; i++) if (path.ops[i]!.requestTxn !== null) nested++;
  let madeBytes = 0;
  for (let i = begun.next; i < path.ops.length; i++) {
    const op = path.ops[i]!;
    const { requestRange, requestDeleteRange } = op;
    if (op.requestTxn !== null) {
      const body = yield* execute(parts, path.nested[nested++]!, pinned);
      addResponse(pieces, OP_TXN, EMPTY_HEADER, body);
    } else if (requestRange !== null && requestRange.rangeEnd.length > 0) {
      const current = pinned ?? mvcc.readRevision;
      const revision = requestRange.revision > 0 ? requestRange.revision : current;
      const body = yield* readRangeInSteps(parts, requestRange, revision);
      addResponse(pieces, OP_RANGE, operationHeader(current), body);
    } else if (requestDeleteRange !== null && isLargeDelete(mvcc, requestDeleteRange)) {
      const body = yield* deleteInSteps(mvcc, requestDeleteRange);
      addResponse(pieces, OP_DELETE, operationHeader(mvcc.readRevision), body);
    } else if (requestRange !== null && pinned !== null) {
      const revision = requestRange.revision > 0 ? requestRange.revision : pinned;
      const body = ranges.readKey(requestRange, revision);
      addResponse(pieces, OP_RANGE, operationHeader(pinned), body);
    } else txns.runOperation(op, pieces);
    madeBytes += pieces.at(-1)!.length;
    if (i % mvcc.stepKeys !== mvcc.stepKeys - 1 && madeBytes < mvcc.readSizes.pieceBytes) continue;
    madeBytes = 0;
    yield;
  }
  return yield* joinInSteps(pieces);
}

// Comparisons --------------------------------------------------------------------------------

/** The path that a transaction takes at a revision. */
export function* evaluate(
  mvcc: MvccStore,
  request: TxnRequest,
  revision: number,
): Generator<void, TxnPath> {
  let succeeded = true;
  for (const compare of request.compare) {
    if (yield* holds(mvcc, compare, revision)) continue;
    succeeded = false;
    break;
  }
  const ops = succeeded ? request.success : request.failure;
  const nested: TxnPath[] = [];
  for (const { requestTxn } of ops) {
    if (requestTxn !== null) nested.push(yield* evaluate(mvcc, requestTxn, revision));
  }
  return { succeeded, ops, nested };
}

function* holds(mvcc: MvccStore, compare: Compare, revision: number): Generator<void, boolean> {
  const { index } = mvcc;
  const { key, rangeEnd } = compare;
  mvcc.counters.rangesTotal++;
  const found = new FoundRevision(mvcc);
  if (rangeEnd.length === 0) {
    const id = index.find(key, 0, key.length);
    if (id < 0 || !index.findAt(id, revision)) return holdsForKey(compare, null);
    return holdsForKey(compare, found.set(id, index.foundMain, index.foundSub));
  }
  const range = requestedRange(key, rangeEnd);
  const ids = new Int32Array(mvcc.stepKeys);
  let { start } = range;
  let isEmpty = true;
  for (;;) {
    const count = index.cursor({ start, end: range.end }).take(ids);
    for (let i = 0; i < count; i++) {
      if (!index.findAt(ids[i]!, revision)) continue;
      isEmpty = false;
      found.set(ids[i]!, index.foundMain, index.foundSub);
      if (!holdsForKey(compare, found)) return false;
    }
    if (count < ids.length) return isEmpty ? holdsForKey(compare, null) : true;
    start = keyBehind(index.keyBytes(ids[count - 1]!));
    yield;
  }
}

/** `found` is null for a key that does not exist. */
function holdsForKey(compare: Compare, found: FoundRevision | null): boolean {
  const isMissingValue = found === null && isOfValue(compare);
  return resultHolds(compare.result, orderOf(compare, found), isMissingValue);
}

function orderOf(compare: Compare, found: FoundRevision | null): number {
  switch (compare.target) {
    case CompareTarget.VERSION:
      return order(found?.version ?? 0, compare.version ?? 0n);
    case CompareTarget.CREATE:
      return order(found?.createRevision ?? 0, compare.createRevision ?? 0n);
    case CompareTarget.MOD:
      return order(found?.main ?? 0, compare.modRevision ?? 0n);
    case CompareTarget.LEASE:
      return order(found?.record().lease ?? 0n, compare.lease ?? 0n);
    case CompareTarget.VALUE: {
      if (found === null) return 0;
      const { bytes, valueStart, valueEnd } = found.record();
      return compareBytes(bytes.subarray(valueStart, valueEnd), compare.value ?? EMPTY_BYTES);
    }
    default:
      return 0;
  }
}
