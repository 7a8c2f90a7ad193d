/** Copies the result of a v3 request to its event. */

import {
  codeOfWireError,
  DecodeError,
  type ErrorCode,
  errorTable,
  GrpcStatus,
  etcdserverpb as pb,
  Reader,
} from "@kvorum/proto";
import type { AuditEvent, KeyAccess, Transaction } from "../event.ts";
import { hexId } from "../output/format.ts";

const DENIALS = new Set<ErrorCode>([
  "AuthFailed",
  "InvalidAuthToken",
  "PermissionDenied",
  "UserEmpty",
]);

/**
 * Records an error in the event. Only the server's fixed error messages are logged, because any
 * other message could quote the request.
 */
export function setError(event: AuditEvent, status: number, code: ErrorCode | undefined): void {
  const known = code && errorTable[code];
  event.status = status;
  event.error = known?.text ?? "";
  event.isDenied =
    code !== undefined
      ? DENIALS.has(code)
      : status === GrpcStatus.PermissionDenied || status === GrpcStatus.Unauthenticated;
  const isInterrupted = status === GrpcStatus.Canceled || status === GrpcStatus.DeadlineExceeded;
  const hasEffect = event.verb !== "watch" && !event.isRoutine && event.method !== "Snapshot";
  if (hasEffect && (known ? known.outcome === "may have happened" : isInterrupted))
    event.outcome = "unknown";
}

/** A watch is rejected with a reason such as `rpc error: code = X desc = MESSAGE`. */
export function setWatchError(event: AuditEvent, reason: string): void {
  const code = codeOfWireError(reason.replace(/^rpc error: .*? desc = /, ""));
  setError(event, code ? errorTable[code].status : GrpcStatus.InvalidArgument, code);
}

/** Reads whole fields of a unary response. It skips keys and values instead of decoding them. */
export function readResponse(event: AuditEvent, fields: Uint8Array): void {
  if (fields.length === 0) return;
  if (fields[0] === HEADER_TAG) {
    const reader = new Reader(fields);
    reader.tag();
    event.revision = varintField(reader.bytes(), 3) ?? 0;
  }
  switch (event.method) {
    case "Range":
      setCount(event, fields, 4);
      break;
    case "DeleteRange":
      setCount(event, fields, 2);
      break;
    case "Txn":
      if (event.txn !== null) readTransaction(event.txn, fields);
      break;
    case "LeaseGrant":
      event.lease = pb.decodeLeaseGrantResponse(fields).ID || event.lease;
      break;
    case "MemberAdd": {
      const { member } = pb.decodeMemberAddResponse(fields);
      if (member !== null) event.target = hexId(member.ID);
    }
  }
}

const HEADER_TAG = 0x0a;
const RESPONSES_TAG = 0x1a;
/** The tags of a ResponseOp. */
const RANGE_TAG = 0x0a;
const DELETE_TAG = 0x1a;

/**
 * Sets the count from a response field. An absent field normally means zero, but a count that is
 * already set is kept, because the field may be in the other part of the response.
 */
function setCount(access: KeyAccess, fields: Uint8Array, field: number): void {
  access.count = varintField(fields, field) ?? Math.max(access.count, 0);
}

function readTransaction(txn: Transaction, fields: Uint8Array): void {
  txn.succeeded ||= varintField(fields, 2) === 1;
  const branch = txn.succeeded ? txn.success : txn.failure;
  const reader = new Reader(fields);
  for (let index = 0; reader.position < fields.length;) {
    const tag = reader.tag();
    if (tag !== RESPONSES_TAG) {
      reader.skip(tag);
      continue;
    }
    const operation = branch[index++];
    const response = reader.bytes();
    if (operation === undefined || response.length === 0) continue;
    const inner = new Reader(response);
    const kind = inner.tag();
    if (operation.txn !== null) readTransaction(operation.txn, inner.bytes());
    else if (kind === RANGE_TAG) setCount(operation, inner.bytes(), 4);
    else if (kind === DELETE_TAG) setCount(operation, inner.bytes(), 2);
  }
}

function varintField(fields: Uint8Array, field: number): number | null {
  const reader = new Reader(fields);
  while (reader.position < fields.length) {
    const tag = reader.tag();
    if (tag === field << 3) return reader.int64();
    reader.skip(tag);
  }
  return null;
}

/** A malformed request is logged without its arguments; the server rejects it. */
export function ignoreDecodeError(error: unknown): void {
  if (!(error instanceof DecodeError)) throw error;
}
