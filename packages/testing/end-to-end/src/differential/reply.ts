/**
 * Normalizes replies so that two servers can be compared. Fields are decoded, cluster and member
 * IDs are replaced with labels, and unspecified orders (sort ties, lease lists) are made canonical.
 */

import { compareBytes } from "@kvorum/base";
import type { etcdserverpb, mvccpb } from "@kvorum/proto";
import { etcdMethod, type RawReply } from "@kvorum/testkit";
import type { Step } from "./step.ts";

export interface Reply {
  status: number;
  message: string;
  /** The decoded response, or null if there was none. */
  response: object | null;
}

/** The IDs that a server's response headers must contain. */
export interface Identity {
  readonly clusterId: bigint;
  readonly memberId: bigint;
}

/** Largest plausible decrease in a long lease's TTL between its grant and a TTL query. */
const TTL_SLACK_SECONDS = 600;

export function decodeReply(step: Step, reply: RawReply): Reply {
  if (step.kind !== "call" || reply.body === null || reply.status !== 0) {
    return { status: reply.status, message: reply.message, response: null };
  }
  const response = etcdMethod(step.name).response.decode(reply.body);
  if (step.name === "KV/Range") {
    const request = etcdMethod(step.name).request.decode(step.request);
    orderTies(request as etcdserverpb.RangeRequest, response as etcdserverpb.RangeResponse);
  } else if (step.name === "KV/Txn") {
    const request = etcdMethod(step.name).request.decode(step.request) as etcdserverpb.TxnRequest;
    visitRanges(request, response as etcdserverpb.TxnResponse, orderTies);
  } else if (step.name === "Lease/LeaseLeases") {
    const { leases } = response as etcdserverpb.LeaseLeasesResponse;
    leases.sort((a, b) => (a.ID < b.ID ? -1 : 1));
  } else if (step.name === "Lease/LeaseTimeToLive") {
    const ttl = response as etcdserverpb.LeaseTimeToLiveResponse;
    ttl.keys.sort(compareBytes);
    const lost = ttl.grantedTTL - ttl.TTL;
    if (ttl.TTL > 0 && lost >= 0 && lost <= TTL_SLACK_SECONDS) ttl.TTL = ttl.grantedTTL;
  }
  return { status: reply.status, message: reply.message, response };
}

/**
 * Calls `visit` for every range request that the transaction executed, including those in nested
 * transactions.
 */
export function visitRanges(
  request: etcdserverpb.TxnRequest,
  response: etcdserverpb.TxnResponse,
  visit: (request: etcdserverpb.RangeRequest, response: etcdserverpb.RangeResponse) => void,
): void {
  const ops = response.succeeded ? request.success : request.failure;
  for (const [i, op] of ops.entries()) {
    const reply = response.responses[i];
    if (reply === undefined) return;
    if (op.requestRange !== null && reply.responseRange !== null) {
      visit(op.requestRange, reply.responseRange);
    } else if (op.requestTxn !== null && reply.responseTxn !== null) {
      visitRanges(op.requestTxn, reply.responseTxn, visit);
    }
  }
}

/** Formats a reply for comparison. Two replies are equal if their strings are equal. */
export function replyText(reply: Reply, identity: Identity): string {
  return `${reply.status} ${reply.message} ${messageText(reply.response, identity)}`;
}

/** Formats a message as a string that includes every field. */
export function messageText(message: unknown, identity: Identity): string {
  return JSON.stringify(message, (name, value: unknown) => {
    if (value instanceof Uint8Array) {
      return value.length > 200
        ? `${value.length} bytes ${checksum(value)}`
        : Buffer.from(value).toString("latin1");
    }
    if (typeof value === "bigint") {
      if (name === "clusterId" && value === identity.clusterId) return "the cluster";
      if (name === "memberId" && value === identity.memberId) return "the member";
      return value.toString();
    }
    return value;
  });
}

/**
 * Normalizes the order of keys that sort equally. etcd's sort is unstable, so such keys can appear
 * in any order. If the limit falls within a group of such keys, the response can contain any of
 * them.
 */
function orderTies(request: etcdserverpb.RangeRequest, response: etcdserverpb.RangeResponse): void {
  const { sortTarget } = request;
  if (sortTarget < 1 || sortTarget > 4) return;
  const isTie = (a: mvccpb.KeyValue, b: mvccpb.KeyValue): boolean => {
    if (sortTarget === 1) return a.version === b.version;
    if (sortTarget === 2) return a.createRevision === b.createRevision;
    if (sortTarget === 3) return a.modRevision === b.modRevision;
    return compareBytes(a.value, b.value) === 0;
  };
  const kvs = response.kvs;
  let start = 0;
  while (start < kvs.length) {
    let end = start + 1;
    while (end < kvs.length && isTie(kvs[start]!, kvs[end]!)) end++;
    if (end === kvs.length && response.more) {
      // It is unspecified which of the tied keys fall within the limit, so compare only their
      // number.
      for (let i = start; i < end; i++) {
        const { version, createRevision, modRevision, value } = kvs[start]!;
        kvs[i] = {
          key: Uint8Array.of(),
          version: sortTarget === 1 ? version : 0,
          createRevision: sortTarget === 2 ? createRevision : 0,
          modRevision: sortTarget === 3 ? modRevision : 0,
          value: sortTarget === 4 ? value : Uint8Array.of(),
          lease: 0n,
        };
      }
    } else {
      const group = kvs.slice(start, end).sort((a, b) => compareBytes(a.key, b.key));
      for (const [i, kv] of group.entries()) kvs[start + i] = kv;
    }
    start = end;
  }
}

function checksum(bytes: Uint8Array): string {
  let hash = 0x811c9dc5;
  for (const byte of bytes) hash = Math.imul(hash ^ byte, 0x01000193) >>> 0;
  return hash.toString(16);
}
