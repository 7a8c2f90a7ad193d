/** The permissions that a request for keys or leases requires, per the table in docs/spec/api.md 8.5 and 8.6. */

import { bytesToLatin1 } from "@kvorum/base";
import type { etcdserverpb } from "@kvorum/proto";
import { type Access, type Need, span } from "@kvorum/server/authorization-oracle";

export type KeyRequest =
  | { readonly method: "Range"; readonly request: etcdserverpb.RangeRequest }
  | { readonly method: "Put"; readonly request: etcdserverpb.PutRequest }
  | { readonly method: "DeleteRange"; readonly request: etcdserverpb.DeleteRangeRequest }
  | { readonly method: "Txn"; readonly request: etcdserverpb.TxnRequest }
  | { readonly method: "LeaseRevoke" | "LeaseKeepAlive"; readonly request: { readonly ID: bigint } }
  | { readonly method: "LeaseTimeToLive"; readonly request: etcdserverpb.LeaseTimeToLiveRequest };

/** @param keysOf - returns the keys that are attached to a lease */
export function needOf(call: KeyRequest, keysOf: (lease: bigint) => Iterable<string>): Need {
  const accesses: Access[] = [];
  const addLease = (to: Access["to"], lease: bigint): void => {
    for (const key of keysOf(lease)) accesses.push({ to, ...span(key), ofLease: true });
  };
  const add = (to: Access["to"], { key, rangeEnd }: { key: Uint8Array; rangeEnd?: Uint8Array }) =>
    accesses.push({
      to,
      ...span(bytesToLatin1(key), rangeEnd === undefined ? "" : bytesToLatin1(rangeEnd)),
    });
  const put = ({ key, lease, prevKv }: etcdserverpb.PutRequest): void => {
    add("write", { key });
    if (prevKv) add("read", { key });
    if (lease !== 0n) addLease("write", lease);
  };
  const deleteRange = (request: etcdserverpb.DeleteRangeRequest): void => {
    add("write", request);
    if (request.prevKv) add("read", request);
  };
  const txn = ({ compare, success, failure }: etcdserverpb.TxnRequest): void => {
    for (const one of compare) add("read", one);
    for (const operation of [...success, ...failure]) {
      const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
      if (requestRange !== null) add("read", requestRange);
      if (requestPut !== null) put(requestPut);
      if (requestDeleteRange !== null) deleteRange(requestDeleteRange);
      if (requestTxn !== null) txn(requestTxn);
    }
  };
  if (call.method === "Range") add("read", call.request);
  else if (call.method === "Put") put(call.request);
  else if (call.method === "DeleteRange") deleteRange(call.request);
  else if (call.method === "Txn") txn(call.request);
  else if (call.method !== "LeaseTimeToLive") addLease("write", call.request.ID);
  else if (call.request.keys) addLease("read", call.request.ID);
  return { kind: "keys", accesses };
}

/** Returns whether a member authorizes the request with its local state, which may be stale. */
export function mayBeStale(call: KeyRequest): boolean {
  if (call.method === "LeaseKeepAlive" || call.method === "LeaseTimeToLive") return true;
  if (call.method === "Range") return call.request.serializable;
  if (call.method !== "Txn") return false;
  const { success, failure } = call.request;
  return [...success, ...failure].every(({ requestRange }) => requestRange?.serializable === true);
}
