/**
 * Heap admission for writes. A lease keeps its keys on the JavaScript heap. Keys without a lease are
 * stored outside the heap and are not checked here.
 */

import { type etcdserverpb, RequestError } from "@kvorum/proto";
import type { GrpcMember } from "../calls/grpc-member.ts";
import { HEAP_COSTS } from "../memory/heap-budget.ts";

type Member = Pick<GrpcMember, "heap">;

/** @param keyBytes - 0 for a put without a lease. @throws RequestError MemoryExhausted */
export function admitLeasedPut(member: Member, keyBytes: number): void {
  if (keyBytes > 0) admit(member, HEAP_COSTS.leasedKey + keyBytes);
}

/** @throws RequestError MemoryExhausted */
export function admitLeasedTxn(member: Member, request: etcdserverpb.TxnRequest): void {
  const costBytes = txnHeapCost(request);
  if (costBytes > 0) admit(member, costBytes);
}

function admit({ heap }: Member, costBytes: number): void {
  if (!heap.admits("data", costBytes)) throw new RequestError("MemoryExhausted");
}

function txnHeapCost({ success, failure }: etcdserverpb.TxnRequest): number {
  return Math.max(branchHeapCost(success), branchHeapCost(failure));
}

function branchHeapCost(ops: readonly etcdserverpb.RequestOp[]): number {
  let costBytes = 0;
  for (const { requestPut: put, requestTxn: txn } of ops) {
    if (put !== null && put.lease !== 0n) costBytes += HEAP_COSTS.leasedKey + put.key.length;
    else if (txn !== null) costBytes += txnHeapCost(txn);
  }
  return costBytes;
}
