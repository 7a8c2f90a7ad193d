/** Finds the values that a gRPC request can store. */

import { concatBytes, utf8ToBytes } from "@kvorum/base";
import { DecodeError, etcdserverpb as pb, v3electionpb } from "@kvorum/proto";
import type { Write } from "../rule.ts";

const WRITES = new Map<string, (message: Uint8Array) => Write[]>([
  ["/etcdserverpb.KV/Put", (message) => ofPut(pb.decodePutRequest(message))],
  ["/etcdserverpb.KV/Txn", (message) => ofTxn(pb.decodeTxnRequest(message))],
  ["/v3electionpb.Election/Campaign", ofCampaign],
  ["/v3electionpb.Election/Proclaim", ofProclaim],
]);

export const canWrite = (method: string): boolean => WRITES.has(method);

/** Returns no writes for a malformed message, which the method's handler rejects. */
export function writesOf(method: string, message: Uint8Array): Write[] {
  try {
    return WRITES.get(method)!(message);
  } catch (error) {
    if (error instanceof DecodeError) return [];
    throw error;
  }
}

function ofPut({ key, value, lease, ignoreValue, ignoreLease }: pb.PutRequest): Write[] {
  // A key may have no lease for `ignoreLease` to keep, so that option does not exempt it.
  return ignoreValue ? [] : [{ key, value, hasLease: lease !== 0n && !ignoreLease }];
}

/** Includes both branches, because the outcome of the comparisons is not known yet. */
function ofTxn({ success, failure }: pb.TxnRequest): Write[] {
  return [...success, ...failure].flatMap(({ requestPut, requestTxn }) =>
    requestPut ? ofPut(requestPut) : requestTxn ? ofTxn(requestTxn) : [],
  );
}

function ofCampaign(message: Uint8Array): Write[] {
  const { name, lease, value } = v3electionpb.decodeCampaignRequest(message);
  const key = concatBytes([name, utf8ToBytes(`/${lease.toString(16)}`)]);
  return [{ key, value, hasLease: true }];
}

function ofProclaim(message: Uint8Array): Write[] {
  const { leader, value } = v3electionpb.decodeProclaimRequest(message);
  return leader ? [{ key: leader.key, value, hasLease: leader.lease !== 0n }] : [];
}
