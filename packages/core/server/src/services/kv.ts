/**
 * The KV service: validation before consensus, proposals, and reads that wait for the read index.
 * docs/spec/api.md 3. Rules that all members must agree on are enforced by the store at apply time.
 * This module contains only the checks that the receiving member makes locally.
 */

import type { GrpcRoutes, UnaryCall } from "@kvorum/http2";
import { etcdserverpb, RequestError } from "@kvorum/proto";
import {
  checkDeleteRange,
  checkRange,
  checkTxn,
  isReadOnlyTxn,
  isSerializableTxn,
  PutAdmission,
  RequestField,
  txnCost,
} from "@kvorum/store";
import type { GrpcMember } from "../calls/grpc-member.ts";
import {
  afterTokenApplied,
  failCall,
  GatedRoutes,
  gateError,
  learnerGate,
  maintenanceGate,
  orFail,
  streamGate,
  unaryGate,
} from "../calls/unary.ts";
import { largeReadCaller } from "./large-read-caller.ts";
import { admitLeasedPut } from "./leased-keys.ts";
import type { RunSliced } from "./maintenance.ts";
import { streamRange } from "./range-stream.ts";
import { proposeTxn } from "./write-txn.ts";

const service = "/etcdserverpb.KV";

export function registerKv(routes: GrpcRoutes, member: GrpcMember, runSliced: RunSliced): void {
  const gated = new GatedRoutes(routes, member, service);
  registerRange(routes, member);
  registerPut(routes, member);
  registerDeleteRange(gated, member);
  registerTxn(gated, member, runSliced);
  registerCompact(gated, member);
  registerRangeStream(gated, member, runSliced);
}

/** A large read is sent in parts, of which a transport buffers about this much. */
const LARGE_READ_BUFFER_BYTES = 1 << 20;

function registerRange(routes: GrpcRoutes, member: GrpcMember): void {
  const { store, headers } = member;

  /**
   * Records the latency of a range request that arrived at `sinceMs` and started executing at
   * `startMs`. Returns the time spent in the store.
   */
  const timeRange = (isSuccess: boolean, sinceMs: number, startMs: number): number => {
    const endMs = member.nowMs;
    member.timing.range(isSuccess, endMs - startMs, endMs - sinceMs);
    return endMs - startMs;
  };
  const rangeTimer = (sinceMs: number, startMs: number) => (isSuccess: boolean) =>
    timeRange(isSuccess, sinceMs, startMs);

  const respondToRange = (
    request: etcdserverpb.RangeRequest,
    call: UnaryCall,
    sinceMs: number,
    startMs = sinceMs,
  ): void => {
    try {
      const caller = member.callers.of(call);
      if (caller !== null) store.auth.checkRange(caller, request);
      const response = store.smallRange(request);
      const sizeBytes = response?.body.length ?? LARGE_READ_BUFFER_BYTES;
      if (call.defersResponse?.(sizeBytes, rangeRetry(request, call, sinceMs))) return;
      if (response === null) {
        const kept = { ...request, key: request.key.slice(), rangeEnd: request.rangeEnd.slice() };
        member.replica.largeReads.serve(
          kept,
          largeReadCaller(member, call, call, rangeTimer(sinceMs, startMs)),
        );
        return;
      }
      call.respondJoined(headers.field(response.revision, member.store.appliedTerm), response.body);
      if (call.copiesBody?.(sizeBytes) === true) store.recycle(response);
      member.timing.rangeHeld(timeRange(true, sinceMs, startMs));
    } catch (error) {
      failCall(member, call, error);
      timeRange(false, sinceMs, startMs);
    }
  };

  const rangeRetry =
    (request: etcdserverpb.RangeRequest, call: UnaryCall, sinceMs: number) => (): void =>
      respondToRange(request, call, sinceMs, member.nowMs);

  const serveSerializable = (bytes: Uint8Array, call: UnaryCall): void =>
    respondToRange(etcdserverpb.decodeRangeRequest(bytes), call, member.nowMs);

  routes.unary(`${service}/Range`, (bytes, call) => {
    try {
      let request = etcdserverpb.decodeRangeRequest(bytes);
      const gate = request.serializable ? learnerGate : unaryGate;
      const rejection = gateError(member, call, gate);
      if (rejection !== null) throw rejection;
      checkRange(request);
      if (request.serializable && member.callers.isTokenPending(call)) {
        afterTokenApplied(member, call, bytes, serveSerializable);
        return;
      }
      const sinceMs = member.nowMs;
      if (request.serializable || member.replica.reads.canReadNow) {
        respondToRange(request, call, sinceMs);
        return;
      }
      // The decoded request holds views that are valid only until this handler returns.
      request = etcdserverpb.decodeRangeRequest(bytes.slice());
      member.afterReadIndex(
        (error) => {
          if (error === null) respondToRange(request, call, sinceMs, member.nowMs);
          else {
            failCall(member, call, error);
            member.timing.rangeWithoutIndex(member.nowMs - sinceMs);
          }
        },
        call,
        bytes,
      );
    } catch (error) {
      failCall(member, call, error);
    }
  });
}

function registerPut(routes: GrpcRoutes, member: GrpcMember): void {
  const puts = new PutAdmission();
  const proposePut = (bytes: Uint8Array, call: UnaryCall): void => {
    // Validate the encoded request, because a put is never decoded into an object.
    if (!member.admitWrite(puts.read(bytes))) throw new RequestError("NoSpace");
    puts.check();
    admitLeasedPut(member, puts.leasedKeyBytes);
    member.proposeCall(RequestField.PUT, bytes, call, member.callers.of(call));
  };
  routes.unary(`${service}/Put`, (bytes, call) => {
    try {
      const rejection = gateError(member, call, unaryGate);
      if (rejection !== null) throw rejection;
      afterTokenApplied(member, call, bytes, proposePut);
    } catch (error) {
      failCall(member, call, error);
    }
  });
}

function registerDeleteRange(gated: GatedRoutes, member: GrpcMember): void {
  gated.unary("DeleteRange", etcdserverpb.decodeDeleteRangeRequest, (request, call, bytes) => {
    checkDeleteRange(request);
    member.proposeCall(RequestField.DELETE_RANGE, bytes, call, member.callers.of(call));
  });
}

function registerTxn(gated: GatedRoutes, member: GrpcMember, runSliced: RunSliced): void {
  const { store, headers } = member;
  const timeTxn = (isSuccess: boolean, sinceMs: number): void =>
    member.timing.readOnlyTxn(isSuccess, member.nowMs - sinceMs);

  /**
   * @param bytes - the encoded request. `bytes` and `request` are valid only until this function
   *   returns.
   */
  const respondToTxn = (
    request: etcdserverpb.TxnRequest,
    call: UnaryCall,
    bytes: Uint8Array,
    sinceMs: number,
  ): void => {
    try {
      const caller = member.callers.of(call);
      if (caller !== null) store.auth.checkTxn(caller, request);
      const small = store.smallTxnReadOnly(request);
      const sizeBytes = small?.body.length ?? LARGE_READ_BUFFER_BYTES;
      if (call.defersResponse?.(sizeBytes, respondToTxn.bind(null, request, call, bytes, sinceMs)))
        return;
      if (small !== null) {
        call.respondJoined(headers.field(small.revision, member.store.appliedTerm), small.body);
        timeTxn(true, sinceMs);
        return;
      }
      const kept = etcdserverpb.decodeTxnRequest(bytes.slice());
      member.replica.largeReads.serve(
        kept,
        largeReadCaller(member, call, call, (isSuccess) => timeTxn(isSuccess, sinceMs)),
      );
    } catch (error) {
      failCall(member, call, error);
      timeTxn(false, sinceMs);
    }
  };

  gated.unary("Txn", etcdserverpb.decodeTxnRequest, (request, call, bytes) => {
    if (!member.admitWrite(txnCost(request))) throw new RequestError("NoSpace");
    checkTxn(request, { maxTxnOps: member.settings.maxTxnOps });
    if (!isReadOnlyTxn(request)) {
      proposeTxn(member, runSliced, request, call, bytes);
      return;
    }
    const sinceMs = member.nowMs;
    if (isSerializableTxn(request) || member.replica.reads.canReadNow) {
      respondToTxn(request, call, bytes, sinceMs);
      return;
    }
    const kept = bytes.slice();
    member.afterReadIndex(
      (error) => {
        if (error === null) respondToTxn(etcdserverpb.decodeTxnRequest(kept), call, kept, sinceMs);
        else {
          failCall(member, call, error);
          timeTxn(false, sinceMs);
        }
      },
      call,
      kept,
    );
  });
}

function registerCompact(gated: GatedRoutes, member: GrpcMember): void {
  gated.unary(
    "Compact",
    etcdserverpb.decodeCompactionRequest,
    (_request, call, bytes) =>
      member.proposeCall(RequestField.COMPACTION, bytes, call, member.callers.admin(call)),
    maintenanceGate,
  );
}

function registerRangeStream(gated: GatedRoutes, member: GrpcMember, runSliced: RunSliced): void {
  gated.serverStream("RangeStream", streamGate, (bytes, call) => {
    const request = etcdserverpb.decodeRangeRequest(bytes.slice());
    checkRange(request);
    const start = orFail(member, call, () => streamRange(member, request, call, runSliced));
    if (
      member.replica.reads.canReadNow ||
      (request.serializable && !member.callers.isTokenPending(call))
    )
      start(null);
    else member.afterReadIndex(start);
  });
}
