/** What a request asks of the member. A request without a demand always passes. */

import { bytesToLatin1 } from "@kvorum/base";
import { DecodeError, etcdserverpb as pb, v3electionpb, v3lockpb } from "@kvorum/proto";
import type { KeyOperation } from "@kvorum/server-core/extension";
import type { Write } from "../quotas/quotas.ts";

export interface Demand {
  /** A watch is paced like a read, but the size of its events is not limited. */
  readonly kind: "read" | "watch" | "write";
  /** The number of operations. */
  readonly cost: number;
  /** Whether it reads a range of keys. */
  readonly isScan?: boolean;
  readonly writes: readonly Write[];
}

export const READ: Demand = { kind: "read", cost: 1, writes: [] };
const SCAN: Demand = { ...READ, isScan: true };
const WATCH: Demand = { kind: "watch", cost: 1, writes: [] };
const write = (...writes: Write[]): Demand => ({ kind: "write", cost: 1, writes });

/** `etcdctl endpoint health` reads this key. */
const HEALTH_KEY = "health";

export const LEASE_GRANT = "/etcdserverpb.Lease/LeaseGrant";

const demands = new Map<string, (message: Uint8Array) => Demand | null>([
  ["/etcdserverpb.KV/Range", (message) => rangeDemand(pb.decodeRangeRequest(message))],
  ["/etcdserverpb.KV/RangeStream", () => SCAN],
  ["/etcdserverpb.KV/Put", (message) => write(...writesOf(pb.decodePutRequest(message)))],
  ["/etcdserverpb.KV/Txn", (message) => txnDemand(pb.decodeTxnRequest(message))],
  ["/etcdserverpb.Watch/Watch", (message) => pb.decodeWatchRequest(message).createRequest && WATCH],
  [LEASE_GRANT, () => write()],
  ["/etcdserverpb.Lease/LeaseTimeToLive", () => READ],
  ["/etcdserverpb.Lease/LeaseLeases", () => READ],
  ["/v3lockpb.Lock/Lock", (message) => waiterDemand(v3lockpb.decodeLockRequest(message), 0)],
  [
    "/v3electionpb.Election/Campaign",
    (message) => {
      const request = v3electionpb.decodeCampaignRequest(message);
      return waiterDemand(request, request.value.length);
    },
  ],
  [
    "/v3electionpb.Election/Proclaim",
    (message) => {
      const { leader, value } = v3electionpb.decodeProclaimRequest(message);
      return leader && write({ key: bytesToLatin1(leader.key), valueBytes: value.length });
    },
  ],
  ["/v3electionpb.Election/Leader", () => READ],
  ["/v3electionpb.Election/Observe", () => WATCH],
]);

/** Returns the demand of one request message of a gRPC method. */
export function demandOfCall(method: string, message: Uint8Array): Demand | null {
  try {
    return demands.get(method)?.(message) ?? null;
  } catch (error) {
    // The handler rejects the message.
    if (error instanceof DecodeError) return READ;
    throw error;
  }
}

export function demandOfV2({ kind, key, valueBytes }: KeyOperation): Demand | null {
  if (kind === "read" || kind === "watch") return kind === "read" ? READ : WATCH;
  if (kind === "delete" || kind === "refresh") return null;
  // The generated name is an index of 20 digits, and no key has this one.
  const name = kind === "append" ? `${key.replace(/\/$/, "")}/${"0".repeat(20)}` : key;
  return write({ key: name, valueBytes });
}

function rangeDemand({ key, rangeEnd }: pb.RangeRequest): Demand | null {
  if (rangeEnd.length > 0) return SCAN;
  return key.length === HEALTH_KEY.length && bytesToLatin1(key) === HEALTH_KEY ? null : READ;
}

const writesOf = ({ key, value, ignoreValue }: pb.PutRequest): Write[] =>
  ignoreValue ? [] : [{ key: bytesToLatin1(key), valueBytes: value.length }];

/** A lock or an election puts a key that is named after its lease. */
function waiterDemand({ name, lease }: { name: Uint8Array; lease: bigint }, valueBytes: number) {
  return write({ key: `${bytesToLatin1(name)}/${lease.toString(16)}`, valueBytes });
}

interface Tally {
  puts: number;
  ranges: number;
  deletes: boolean;
  /** Whether it reads more than single keys. */
  scans: boolean;
  writes: Write[];
}

function txnDemand(txn: pb.TxnRequest): Demand | null {
  const { puts, ranges, deletes, scans, writes } = tallyOfTxn(txn);
  if (puts > 0) return { kind: "write", cost: puts, writes };
  // A conditional delete often reads the key if the condition fails.
  if (deletes && !scans) return null;
  return { kind: "read", cost: Math.max(1, ranges), isScan: scans, writes };
}

/** Counts the operations of the costlier branch. */
function tallyOfTxn({ success, failure }: pb.TxnRequest): Tally {
  const [a, b] = [tallyOfBranch(success), tallyOfBranch(failure)];
  return {
    puts: Math.max(a.puts, b.puts),
    ranges: Math.max(a.ranges, b.ranges),
    deletes: a.deletes || b.deletes,
    scans: a.scans || b.scans,
    writes: [{ branches: [a.writes, b.writes] }],
  };
}

function tallyOfBranch(operations: readonly pb.RequestOp[]): Tally {
  const tally: Tally = { puts: 0, ranges: 0, deletes: false, scans: false, writes: [] };
  for (const { requestPut, requestRange, requestDeleteRange, requestTxn } of operations) {
    const nested = requestTxn && tallyOfTxn(requestTxn);
    tally.puts += requestPut ? 1 : (nested?.puts ?? 0);
    tally.ranges += requestRange ? 1 : (nested?.ranges ?? 0);
    tally.deletes ||= requestDeleteRange !== null || nested?.deletes === true;
    tally.scans ||= requestRange ? requestRange.rangeEnd.length > 0 : nested?.scans === true;
    tally.writes.push(...(requestPut ? writesOf(requestPut) : (nested?.writes ?? [])));
  }
  return tally;
}
