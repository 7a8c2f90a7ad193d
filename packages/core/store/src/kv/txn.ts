/**
 * Executes a transaction (docs/spec/api.md 3.7; docs/spec/apply.md 5.3) in three phases:
 *
 * 1. All comparisons, including those of nested transactions, are evaluated on the state before the
 *    transaction. They determine the operations to run.
 * 2. Those operations are checked against the same state. If one fails, nothing has changed.
 * 3. The operations run in order, and each sees the changes of the previous ones.
 */

import { type etcdserverpb, RequestError } from "@kvorum/proto";
import { type MvccStore, PutFields } from "../mvcc/mvcc-store.ts";
import { deleteRange } from "./delete-range.ts";
import { joinChunks } from "./join-chunks.ts";
import type { PinnedRange } from "./pinned-range.ts";
import { readKey, readRange } from "./range.ts";
import type { SliceBudget } from "./slice-budget.ts";
import { TxnPlan } from "./txn-plan.ts";
import { layOutTxn, OP_DELETE, OP_PUT, OP_RANGE, type TxnResponse } from "./txn-response.ts";
import type { ResponseParts, WriteReads } from "./write-reads.ts";

/** Tag of PutResponse.prev_kv. */
export const PUT_PREVIOUS = 0x12;

/** Runs one range of a read-only transaction, and returns the body of its response. */
type RangeRunner = (
  request: etcdserverpb.RangeRequest,
  revision: number,
) => Generator<void, ResponseParts>;

type Response = TxnResponse<PinnedRange>;

/** Scratch space that is filled before each use. */
const put = new PutFields();

/**
 * Runs a transaction in the open write, which the caller may pause at any yield.
 * @throws RequestError FutureRev, Compacted, LeaseNotFound, KeyNotFound, before any change.
 */
export function* writeTxn(
  mvcc: MvccStore,
  request: etcdserverpb.TxnRequest,
  budget: SliceBudget,
  reads: WriteReads,
): Generator<void, Response> {
  const plan = new TxnPlan(mvcc, request, mvcc.revision, budget);
  const response = yield* plan.evaluate(request);
  mvcc.counters.rangesTotal += plan.comparisonsCount;
  for (const { op } of plan.steps) check(mvcc, op, mvcc.revision);
  for (const { op, parent, position } of plan.steps) {
    const { requestRange, requestPut, requestDeleteRange } = op;
    let tag = OP_RANGE;
    let body: ResponseParts;
    if (requestRange !== null) {
      mvcc.counters.rangesTotal++;
      body = yield* reads.range(requestRange, budget);
    } else if (requestPut !== null) {
      tag = OP_PUT;
      body = writePut(mvcc, requestPut, budget, reads);
    } else {
      tag = OP_DELETE;
      body = yield* deleteRange(mvcc, requestDeleteRange!, budget, reads);
    }
    parent.responses[position] = { tag, revision: mvcc.readRevision, body };
    if (--budget.records < 0 || budget.isSpent) yield budget.renew();
  }
  return response;
}

function writePut(
  mvcc: MvccStore,
  request: etcdserverpb.PutRequest,
  budget: SliceBudget,
  reads: WriteReads,
): ResponseParts {
  const { changesCount, writer } = mvcc;
  const isDeferred = request.prevKv && reads.isSpent;
  mvcc.put(fillPut(request), isDeferred ? 0 : PUT_PREVIOUS);
  if (isDeferred) return reads.deferPrevious(request, changesCount, PUT_PREVIOUS, []);
  budget.bytes -= writer.position;
  reads.charge(writer.position);
  return [writer.finish()];
}

/**
 * Runs a read-only transaction. The caller must prevent `revision` from being compacted.
 * @throws RequestError FutureRev, Compacted.
 */
export function* readTxn(
  mvcc: MvccStore,
  request: etcdserverpb.TxnRequest,
  { budget, revision, range }: { budget: SliceBudget; revision: number; range: RangeRunner },
): Generator<void, Response> {
  const { counters } = mvcc;
  const plan = new TxnPlan(mvcc, request, revision, budget);
  const response = yield* plan.evaluate(request);
  counters.rangesTotal += plan.comparisonsCount;
  for (const { op } of plan.steps) check(mvcc, op, revision);
  for (const { op, parent, position } of plan.steps) {
    const read = op.requestRange!;
    counters.rangesTotal++;
    const body = yield* range(read, read.revision > 0 ? read.revision : revision);
    parent.responses[position] = { tag: OP_RANGE, revision, body };
    if (--budget.records < 0 || budget.isSpent) yield budget.renew();
  }
  // For a write, `endWrite` counts the transaction.
  if (plan.comparisonsCount + plan.steps.length > 1) counters.txnsTotal++;
  return response;
}

/** Runs a read-only transaction at the current revision, and returns the body of its response. */
export function* readTxnBody(
  mvcc: MvccStore,
  request: etcdserverpb.TxnRequest,
  budget: SliceBudget,
): Generator<void, Uint8Array> {
  const range: RangeRunner = function* (read, revision) {
    const key = readKey(mvcc, read, revision);
    if (key === null) return yield* readRange(mvcc, read, revision, budget);
    budget.bytes -= key.length;
    return [key];
  };
  return yield* encodeResponse(
    yield* readTxn(mvcc, request, { budget, revision: mvcc.revision, range }),
  );
}

/** Encodes a response that contains no `PinnedRange` in one array. */
export function encodeResponse(layout: Response | ResponseParts): Generator<void, Uint8Array> {
  return joinChunks(partsOf(layout) as Uint8Array[]);
}

export function partsOf(layout: Response | ResponseParts): ResponseParts {
  if (Array.isArray(layout)) return layout;
  const parts: ResponseParts = [];
  layOutTxn(layout, parts);
  return parts;
}

function check(mvcc: MvccStore, op: etcdserverpb.RequestOp, current: number): void {
  if (op.requestRange !== null) {
    // A standalone range treats a negative revision as the current revision, but a range in a
    // transaction does not.
    const { revision } = op.requestRange;
    if (revision > current) throw new RequestError("FutureRev");
    if (revision !== 0 && revision < mvcc.compactRevision) throw new RequestError("Compacted");
  } else if (op.requestPut !== null) mvcc.checkTxnPut(fillPut(op.requestPut));
  // `checkTxn` rejects an empty operation before it is proposed, so etcd never logs one.
  else if (op.requestDeleteRange === null) throw new RequestError("KeyNotFound");
}

function fillPut(request: etcdserverpb.PutRequest): PutFields {
  put.keyBytes = request.key;
  put.keyEnd = request.key.length;
  put.valueBytes = request.value;
  put.valueEnd = request.value.length;
  const { lease } = request;
  put.leaseLow = lease === 0n ? 0 : Number(BigInt.asIntN(32, lease));
  put.leaseHigh = lease === 0n ? 0 : Number(BigInt.asIntN(32, lease >> 32n));
  put.wantsPrevious = request.prevKv;
  put.ignoresValue = request.ignoreValue;
  put.ignoresLease = request.ignoreLease;
  return put;
}
