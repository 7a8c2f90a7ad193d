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
import { FoundRevision } from "./found-revision.ts";
import { joinChunks } from "./join-chunks.ts";
import { readKey, readRange } from "./range.ts";
import type { SliceBudget } from "./slice-budget.ts";
import { compareKey, compareRange } from "./txn-compare.ts";
import {
  layOutTxn,
  OP_DELETE,
  OP_PUT,
  OP_RANGE,
  type Sized,
  type TxnResponse,
} from "./txn-response.ts";

/** Tag of PutResponse.prev_kv. */
export const PUT_PREVIOUS = 0x12;

export interface TxnOptions<Part extends Sized> {
  readonly budget: SliceBudget;
  /**
   * The revision at which a read-only transaction runs. The caller must prevent this revision from
   * being compacted. Null if the transaction runs in an open write, which the caller may pause at
   * any yield.
   */
  readonly revision: number | null;
  /**
   * If set, this function runs the ranges, so that the caller can avoid holding their records in
   * memory.
   */
  readonly range?: (
    request: etcdserverpb.RangeRequest,
    revision: number,
  ) => Generator<void, (Part | Uint8Array)[]>;
}

/** An operation that the comparisons selected, and the position of its response. */
interface Step<Part extends Sized> {
  readonly op: etcdserverpb.RequestOp;
  readonly parent: TxnResponse<Part>;
  readonly position: number;
}

/** Scratch space that is filled before each use. */
const put = new PutFields();

/** @throws RequestError FutureRev, Compacted, LeaseNotFound, KeyNotFound, before any change. */
export function* runTxn<Part extends Sized>(
  mvcc: MvccStore,
  request: etcdserverpb.TxnRequest,
  options: TxnOptions<Part>,
): Generator<void, TxnResponse<Part>> {
  const { budget } = options;
  const { counters } = mvcc;
  const before = options.revision ?? mvcc.revision;
  const steps: Step<Part>[] = [];
  const evaluation = { found: new FoundRevision(mvcc, budget), revision: before, steps, count: 0 };
  const response = yield* evaluate(request, evaluation);
  counters.rangesTotal += evaluation.count;
  for (const { op } of steps) check(mvcc, op, before);
  for (const { op, parent, position } of steps) {
    const { requestRange, requestPut, requestDeleteRange } = op;
    let tag = OP_RANGE;
    let body: (Part | Uint8Array)[];
    if (requestRange !== null) {
      counters.rangesTotal++;
      const revision =
        requestRange.revision > 0 ? requestRange.revision : (options.revision ?? mvcc.readRevision);
      if (options.range !== undefined) body = yield* options.range(requestRange, revision);
      else {
        const key = readKey(mvcc, requestRange, revision);
        body = key !== null ? [key] : yield* readRange(mvcc, requestRange, revision, budget);
        budget.bytes -= key?.length ?? 0;
      }
    } else if (requestPut !== null) {
      tag = OP_PUT;
      mvcc.put(fillPut(requestPut), PUT_PREVIOUS);
      budget.bytes -= mvcc.writer.position;
      body = [mvcc.writer.finish()];
    } else {
      tag = OP_DELETE;
      body = yield* deleteRange(mvcc, requestDeleteRange!, budget);
    }
    parent.responses[position] = { tag, revision: options.revision ?? mvcc.readRevision, body };
    if (--budget.records < 0 || budget.isSpent) yield budget.renew();
  }
  // For a write, `endWrite` counts the transaction.
  if (options.revision !== null && evaluation.count + steps.length > 1) counters.txnsTotal++;
  return response;
}

/** Runs a transaction and returns the body of its response in one array. */
export function* txnBody(
  mvcc: MvccStore,
  request: etcdserverpb.TxnRequest,
  options: TxnOptions<Uint8Array>,
): Generator<void, Uint8Array> {
  const chunks: Uint8Array[] = [];
  layOutTxn(yield* runTxn(mvcc, request, options), chunks);
  return yield* joinChunks(chunks);
}

/** Chooses the branches, appends their operations to `steps`, and counts the comparisons. */
function* evaluate<Part extends Sized>(
  request: etcdserverpb.TxnRequest,
  state: { found: FoundRevision; revision: number; steps: Step<Part>[]; count: number },
): Generator<void, TxnResponse<Part>> {
  const { found, revision, steps } = state;
  let succeeded = true;
  for (const compare of request.compare) {
    state.count++;
    succeeded =
      compare.rangeEnd.length === 0
        ? compareKey(compare, revision, found)
        : yield* compareRange(compare, revision, found);
    if (found.budget.isSpent) yield found.budget.renew();
    if (!succeeded) break;
  }
  const ops = succeeded ? request.success : request.failure;
  const parent: TxnResponse<Part> = { succeeded, responses: new Array(ops.length) };
  for (let position = 0; position < ops.length; position++) {
    const op = ops[position]!;
    if (op.requestTxn === null) steps.push({ op, parent, position });
    else parent.responses[position] = yield* evaluate(op.requestTxn, state);
  }
  return parent;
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
