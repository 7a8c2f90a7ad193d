/**
 * Transactions (docs/spec/api.md 3.7; docs/spec/apply.md 5.3).
 *
 * Three steps. All comparisons, those of nested transactions on the way included, are evaluated on
 * the state before the transaction and fix the path. Every operation on the path is then checked
 * on that same state; a failure fails the whole transaction, and nothing has changed. Only then do
 * the operations run, in order, each seeing those before it.
 *
 * Inner headers carry only a revision; that of a nested transaction is present and empty.
 */

import { compareBytes, concatBytes, EMPTY_BYTES } from "@kvorum/base";
import { etcdserverpb, int64Size, RequestError } from "@kvorum/proto";
import { requestedRange } from "../mvcc/key-range.ts";
import { type MvccStore, PutFields } from "../mvcc/mvcc-store.ts";
import { RecordReader } from "../mvcc/record.ts";
import { writeCounter } from "../mvcc/varint.ts";
import type { RangeReader } from "./range.ts";

type TxnRequest = etcdserverpb.TxnRequest;
type RequestOp = etcdserverpb.RequestOp;
type Compare = etcdserverpb.Compare;
const { CompareResult, CompareTarget } = etcdserverpb;

/** Tags: header of every response; TxnResponse; ResponseOp; PutResponse; DeleteRangeResponse. */
const HEADER = 0x0a;
const REVISION = 0x18;
const SUCCEEDED = 0x10;
const RESPONSES = 0x1a;
export const OP_RANGE = 0x0a;
const OP_PUT = 0x12;
export const OP_DELETE = 0x1a;
export const OP_TXN = 0x22;
const PUT_PREVIOUS = 0x12;
const DELETED = 0x10;
export const DELETE_PREVIOUS = 0x1a;

/** Which branch a transaction takes, and those nested in that branch, in order. */
export interface TxnPath {
  readonly succeeded: boolean;
  readonly ops: readonly RequestOp[];
  readonly nested: readonly TxnPath[];
}

export class TxnRunner {
  readonly #mvcc: MvccStore;
  readonly #ranges: RangeReader;
  readonly #put: PutFields = new PutFields();
  readonly #record: RecordReader = new RecordReader();

  constructor(mvcc: MvccStore, ranges: RangeReader) {
    this.#mvcc = mvcc;
    this.#ranges = ranges;
  }

  /**
   * Runs a transaction and returns the body of its answer, without header. A write must be open,
   * unless the transaction only reads.
   * @throws RequestError FutureRev, Compacted, LeaseNotFound, KeyNotFound; then nothing changed.
   */
  run(request: TxnRequest): Uint8Array {
    return this.execute(this.prepare(request));
  }

  /** The path that it takes, whose operations can all be run. @throws like `run`. */
  prepare(request: TxnRequest): TxnPath {
    const path = this.#evaluate(request);
    this.check(path);
    return path;
  }

  // Evaluation -------------------------------------------------------------------------------

  #evaluate(request: TxnRequest): TxnPath {
    let succeeded = true;
    for (const compare of request.compare) {
      if (!this.#holds(compare)) {
        succeeded = false;
        break;
      }
    }
    const ops = succeeded ? request.success : request.failure;
    const nested: TxnPath[] = [];
    for (const op of ops) if (op.requestTxn !== null) nested.push(this.#evaluate(op.requestTxn));
    return { succeeded, ops, nested };
  }

  #holds(compare: Compare): boolean {
    const mvcc = this.#mvcc;
    const index = mvcc.index;
    mvcc.counters.rangesTotal++;
    if (compare.rangeEnd.length === 0) {
      const id = index.find(compare.key, 0, compare.key.length);
      return this.#holdsForKey(compare, id >= 0 && index.isLive(id) ? id : -1);
    }
    const cursor = index.cursor(requestedRange(compare.key, compare.rangeEnd));
    let isEmpty = true;
    for (let id = cursor.next(); id >= 0; id = cursor.next()) {
      if (!index.isLive(id)) continue;
      isEmpty = false;
      if (!this.#holdsForKey(compare, id)) return false;
    }
    return isEmpty ? this.#holdsForKey(compare, -1) : true;
  }

  /** `id` is -1 for a key that does not exist. */
  #holdsForKey(compare: Compare, id: number): boolean {
    return resultHolds(compare.result, this.#order(compare, id), id < 0 && isOfValue(compare));
  }

  /** How the key compares with the operand: negative, zero or positive. */
  #order(compare: Compare, id: number): number {
    const index = this.#mvcc.index;
    switch (compare.target) {
      case CompareTarget.VERSION:
        return order(id < 0 ? 0 : index.version(id), compare.version ?? 0n);
      case CompareTarget.CREATE:
        return order(id < 0 ? 0 : index.createRevision(id), compare.createRevision ?? 0n);
      case CompareTarget.MOD:
        return order(id < 0 ? 0 : index.modRevision(id), compare.modRevision ?? 0n);
      case CompareTarget.LEASE:
        return order(id < 0 ? 0n : index.lease(id), compare.lease ?? 0n);
      case CompareTarget.VALUE: {
        if (id < 0) return 0;
        const record = this.#record;
        record.read(this.#mvcc.recordAt(index.modRevision(id), index.modSub(id)));
        return compareBytes(
          record.bytes.subarray(record.valueStart, record.valueEnd),
          compare.value ?? EMPTY_BYTES,
        );
      }
      default:
        return 0;
    }
  }

  // Checks of the path -----------------------------------------------------------------------

  /** @throws RequestError like `run`. */
  check(path: TxnPath): void {
    let nested = 0;
    for (const op of path.ops) {
      if (op.requestRange !== null) this.#checkRangeRevision(op.requestRange.revision);
      else if (op.requestPut !== null) {
        this.#fillPut(op.requestPut);
        this.#mvcc.checkTxnPut(this.#put);
      } else if (op.requestTxn !== null) this.check(path.nested[nested++]!);
    }
  }

  /** Unlike a range of its own, one in a transaction takes a negative revision literally. */
  #checkRangeRevision(revision: number): void {
    if (revision === 0) return;
    if (revision > this.#mvcc.revision) throw new RequestError("FutureRev");
    if (revision < this.#mvcc.compactRevision) throw new RequestError("Compacted");
  }

  // Execution --------------------------------------------------------------------------------

  /** Runs all operations of a path that was prepared. */
  execute(path: TxnPath): Uint8Array {
    const parts = beginTxnBody(path);
    let nested = 0;
    for (const op of path.ops) {
      if (op.requestTxn !== null) {
        addResponse(parts, OP_TXN, EMPTY_HEADER, this.execute(path.nested[nested++]!));
      } else this.runOperation(op, parts);
    }
    return concatBytes(parts);
  }

  /** Runs any but a nested transaction, and adds its response. */
  runOperation(op: RequestOp, parts: Uint8Array[]): void {
    let tag: number;
    let body: Uint8Array;
    if (op.requestRange !== null) {
      tag = OP_RANGE;
      body = this.#ranges.read(op.requestRange);
    } else if (op.requestPut !== null) {
      tag = OP_PUT;
      this.#fillPut(op.requestPut);
      this.#mvcc.put(this.#put, PUT_PREVIOUS);
      body = this.#mvcc.writer.finish();
    } else if (op.requestDeleteRange !== null) {
      tag = OP_DELETE;
      body = this.delete(op.requestDeleteRange);
    } else {
      // Refused before proposing; an entry that holds one was not made by an etcd.
      throw new RequestError("KeyNotFound");
    }
    addResponse(parts, tag, operationHeader(this.#mvcc.readRevision), body);
  }

  /** Deletes, and returns the body of the answer, without header. A write must be open. */
  delete(request: etcdserverpb.DeleteRangeRequest): Uint8Array {
    const mvcc = this.#mvcc;
    const previousTag = request.prevKv ? DELETE_PREVIOUS : 0;
    const deleted =
      request.rangeEnd.length === 0
        ? mvcc.deleteKey(request.key, 0, request.key.length, previousTag)
        : mvcc.deleteRange(requestedRange(request.key, request.rangeEnd), previousTag);
    const previous = mvcc.writer.finish();
    if (deleted === 0) return EMPTY_BYTES;
    return previous.length === 0
      ? deletedField(deleted)
      : concatBytes([deletedField(deleted), previous]);
  }

  #fillPut(request: etcdserverpb.PutRequest): void {
    const put = this.#put;
    put.keyBytes = request.key;
    put.keyStart = 0;
    put.keyEnd = request.key.length;
    put.valueBytes = request.value;
    put.valueStart = 0;
    put.valueEnd = request.value.length;
    put.leaseLow = Number(BigInt.asIntN(32, request.lease));
    put.leaseHigh = Number(BigInt.asIntN(32, request.lease >> 32n));
    put.wantsPrevious = request.prevKv;
    put.ignoresValue = request.ignoreValue;
    put.ignoresLease = request.ignoreLease;
  }
}

/** The header of an operation that has just run, with the revision that it saw or made. */
export function operationHeader(revision: number): Uint8Array {
  const length = 1 + int64Size(revision);
  const header = new Uint8Array(2 + length);
  header[0] = HEADER;
  header[1] = length;
  header[2] = REVISION;
  writeCounter(header, 3, revision);
  return header;
}

/** What the answer to a transaction begins with, as the first of its parts. */
export function beginTxnBody({ succeeded }: TxnPath): Uint8Array[] {
  return succeeded ? [new Uint8Array([SUCCEEDED, 1])] : [];
}

export function addResponse(
  parts: Uint8Array[],
  tag: number,
  header: Uint8Array,
  body: Uint8Array,
): void {
  parts.push(responsePrefix(tag, header.length + body.length), header, body);
}

/** How many keys a DeleteRange deleted, in its answer. */
export function deletedField(deleted: number): Uint8Array {
  const field = new Uint8Array(1 + int64Size(deleted));
  field[0] = DELETED;
  writeCounter(field, 1, deleted);
  return field;
}

export const EMPTY_HEADER: Uint8Array = new Uint8Array([HEADER, 0]);

/** What stands before a response of `length` bytes: its field in the answer, and in its ResponseOp. */
export function responsePrefix(tag: number, length: number): Uint8Array {
  const innerBytes = 1 + int64Size(length);
  const prefix = new Uint8Array(1 + int64Size(innerBytes + length) + innerBytes);
  prefix[0] = RESPONSES;
  const at = writeCounter(prefix, 1, innerBytes + length);
  prefix[at] = tag;
  writeCounter(prefix, at + 1, length);
  return prefix;
}

export function isOfValue(compare: Compare): boolean {
  return compare.target === CompareTarget.VALUE;
}

/** Exact for every mixture of counters and 64-bit operands. */
export function order(own: number | bigint, operand: bigint): number {
  return own < operand ? -1 : own > operand ? 1 : 0;
}

/** `isMissingValue`: the value of a key that does not exist; no result holds for it. */
export function resultHolds(result: number, order: number, isMissingValue: boolean): boolean {
  if (isMissingValue) return false;
  switch (result) {
    case CompareResult.EQUAL:
      return order === 0;
    case CompareResult.NOT_EQUAL:
      return order !== 0;
    case CompareResult.GREATER:
      return order > 0;
    case CompareResult.LESS:
      return order < 0;
    default:
      return true;
  }
}
