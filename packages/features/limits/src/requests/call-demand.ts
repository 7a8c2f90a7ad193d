/** The demands of gRPC calls. Keep-alives, health checks and administration have none. */

import { bytesToLatin1, concatBytes } from "@kvorum/base";
import { SCHEMA_CHECK_CALL } from "@kvorum/feature-kit";
import { DecodeError, type Init, etcdserverpb as pb, v3electionpb, v3lockpb } from "@kvorum/proto";
import type { TxnPreview } from "@kvorum/store";
import { type Demand, demand, READ, RELEASE, WRITE } from "./demand.ts";
import { demandOfTxn, putsOf } from "./txn-demand.ts";

export const PUT = "/etcdserverpb.KV/Put";
export const LEASE_GRANT = "/etcdserverpb.Lease/LeaseGrant";
export const WATCH = "/etcdserverpb.Watch/Watch";
export const LOCK = "/v3lockpb.Lock/Lock";
export const CAMPAIGN = "/v3electionpb.Election/Campaign";
export const OBSERVE = "/v3electionpb.Election/Observe";

/** The store as the caller may see it. */
export interface StoreView {
  /** Whether the caller has a byte limit. */
  readonly measuresBytes: boolean;
  /** Returns null if the caller lacks a permission. */
  preview(txn: pb.TxnRequest): TxnPreview | null;
  /** Whether a put adds to a prefix that has a quota. */
  growsQuota(put: pb.PutRequest): boolean;
  hasLease(id: bigint): boolean;
}

/** `etcdctl endpoint health` reads this key. */
const HEALTH_KEY = "health";

const demands = new Map<string, (message: Uint8Array, store: StoreView) => Demand | null>([
  ["/etcdserverpb.KV/Range", range],
  ["/etcdserverpb.KV/RangeStream", range],
  [PUT, put],
  ["/etcdserverpb.KV/DeleteRange", deleteRange],
  ["/etcdserverpb.KV/Txn", txn],
  [WATCH, watch],
  [LEASE_GRANT, () => WRITE],
  ["/etcdserverpb.Lease/LeaseRevoke", revoke],
  ["/etcdserverpb.Lease/LeaseTimeToLive", () => READ],
  ["/etcdserverpb.Lease/LeaseLeases", () => READ],
  [LOCK, (bytes, store) => join(v3lockpb.decodeLockRequest(bytes), store)],
  ["/v3lockpb.Lock/Unlock", unlock],
  [CAMPAIGN, (bytes, store) => join(v3electionpb.decodeCampaignRequest(bytes), store)],
  ["/v3electionpb.Election/Proclaim", proclaim],
  ["/v3electionpb.Election/Resign", resign],
  ["/v3electionpb.Election/Leader", leader],
  [OBSERVE, leader],
  [SCHEMA_CHECK_CALL, () => READ],
]);

/** Returns the demand of one request message of a gRPC method. */
export function demandOfCall(method: string, message: Uint8Array, store: StoreView): Demand | null {
  try {
    return demands.get(method)?.(message, store) ?? null;
  } catch (error) {
    // The handler rejects the message.
    if (error instanceof DecodeError) return READ;
    throw error;
  }
}

export const hasDemand = (method: string): boolean => demands.has(method);

function range(message: Uint8Array, store: StoreView): Demand | null {
  const requestRange = pb.decodeRangeRequest(message);
  const { key, rangeEnd } = requestRange;
  if (rangeEnd.length > 0) return ofOperation({ requestRange }, store);
  const read = store.measuresBytes ? ofOperation({ requestRange }, store) : READ;
  const isProbe = key.length === HEALTH_KEY.length && bytesToLatin1(key) === HEALTH_KEY;
  return isProbe && read.bytes === 0 ? null : read;
}

function put(message: Uint8Array, store: StoreView): Demand {
  const requestPut = pb.decodePutRequest(message);
  if (requestPut.prevKv) return ofOperation({ requestPut }, store);
  return demand({ writes: 1, puts: putsOf(requestPut) });
}

/** Whether a put costs one write and nothing else, if it runs now. */
export function isPlainPut(message: Uint8Array, store: StoreView): boolean {
  try {
    const request = pb.decodePutRequest(message);
    return !request.prevKv && !store.growsQuota(request);
  } catch (error) {
    if (error instanceof DecodeError) return false;
    throw error;
  }
}

function deleteRange(message: Uint8Array, store: StoreView): Demand {
  const predicted = ofOperation(
    { requestDeleteRange: pb.decodeDeleteRangeRequest(message) },
    store,
  );
  const costOf = (response: Uint8Array | null) =>
    response === null || pb.decodeDeleteRangeResponse(response).deleted
      ? RELEASE
      : { writes: 1, reads: predicted.reads };
  return demand({ ...predicted, costOf });
}

function txn(message: Uint8Array, store: StoreView): Demand {
  const request = pb.decodeTxnRequest(message);
  return demandOfTxn(request, store.preview(request));
}

function watch(message: Uint8Array): Demand | null {
  const { createRequest } = pb.decodeWatchRequest(message);
  return createRequest && demand({ watchFrom: createRequest.startRevision });
}

function revoke(message: Uint8Array, store: StoreView): Demand {
  return store.hasLease(pb.decodeLeaseRevokeRequest(message).ID) ? RELEASE : WRITE;
}

/** A lock or a campaign puts a key that is named after its lease, and scans the other waiters. */
function join(request: { name: Uint8Array; lease: bigint; value?: Uint8Array }, store: StoreView) {
  const { name, lease, value } = request;
  const key = `${bytesToLatin1(name)}/${lease.toString(16)}`;
  const reads = firstWaiter(name, store).reads - 1;
  return demand({ writes: 1, reads, puts: [{ key, valueBytes: value?.length ?? 0 }] });
}

function unlock(message: Uint8Array, store: StoreView): Demand {
  const { key } = v3lockpb.decodeUnlockRequest(message);
  return ofEquivalent(txnOf({ success: [{ requestDeleteRange: { key } }] }), store);
}

function proclaim(message: Uint8Array): Demand {
  const { leader, value } = v3electionpb.decodeProclaimRequest(message);
  const puts = leader ? [{ key: bytesToLatin1(leader.key), valueBytes: value.length }] : [];
  return demand({ writes: 1, puts });
}

function resign(message: Uint8Array, store: StoreView): Demand {
  const { leader } = v3electionpb.decodeResignRequest(message);
  if (leader === null) return WRITE;
  const { key, rev } = leader;
  const compare = [{ key, target: pb.CompareTarget.CREATE, createRevision: BigInt(rev) }];
  return ofEquivalent(txnOf({ compare, success: [{ requestDeleteRange: { key } }] }), store);
}

function leader(message: Uint8Array, store: StoreView): Demand {
  return firstWaiter(v3electionpb.decodeLeaderRequest(message).name, store);
}

function firstWaiter(name: Uint8Array, store: StoreView): Demand {
  const requestRange = {
    key: concatBytes([name, Buffer.from("/")]),
    rangeEnd: concatBytes([name, Buffer.from("0")]),
    sortTarget: pb.SortTarget.CREATE,
    sortOrder: pb.SortOrder.ASCEND,
    limit: 1,
  };
  return ofEquivalent(txnOf({ success: [{ requestRange }] }), store);
}

/** Fills in the default values of the omitted fields. */
export const txnOf = (fields: Init<pb.TxnRequest>): pb.TxnRequest =>
  pb.decodeTxnRequest(pb.encodeTxnRequest(fields));

function ofOperation(operation: Partial<pb.RequestOp>, store: StoreView): Demand {
  const { requestRange = null, requestPut = null, requestDeleteRange = null } = operation;
  const success = [{ requestRange, requestPut, requestDeleteRange, requestTxn: null }];
  return ofEquivalent({ compare: [], success, failure: [] }, store);
}

/** Drops `costOf`, which expects the response of a transaction. */
function ofEquivalent(request: pb.TxnRequest, store: StoreView): Demand {
  return { ...demandOfTxn(request, store.preview(request)), costOf: null };
}
