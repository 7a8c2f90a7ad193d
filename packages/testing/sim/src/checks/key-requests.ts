/** The permissions that a key request requires, per the table in docs/spec/api.md 8.5 and 8.6. */

import { bytesToLatin1 } from "@kvorum/base";
import type { etcdserverpb } from "@kvorum/proto";
import { type Access, type Need, span } from "@kvorum/server-core/authorization-oracle";

export type KeyRequest =
  | { readonly method: "Range"; readonly request: etcdserverpb.RangeRequest }
  | { readonly method: "Put"; readonly request: etcdserverpb.PutRequest }
  | { readonly method: "DeleteRange"; readonly request: etcdserverpb.DeleteRangeRequest }
  | { readonly method: "Txn"; readonly request: etcdserverpb.TxnRequest };

/**
 * Returns the required permissions. `isWhole` is false if the request also needs access to a
 * lease's keys, which are not listed in the request.
 */
export function needOf(call: KeyRequest): { readonly need: Need; readonly isWhole: boolean } {
  const accesses: Access[] = [];
  const state = { isWhole: true };
  const add = (to: Access["to"], { key, rangeEnd }: { key: Uint8Array; rangeEnd?: Uint8Array }) =>
    accesses.push({
      to,
      ...span(bytesToLatin1(key), rangeEnd === undefined ? "" : bytesToLatin1(rangeEnd)),
    });
  const put = ({ key, lease, prevKv }: etcdserverpb.PutRequest): void => {
    add("write", { key });
    if (prevKv) add("read", { key });
    if (lease !== 0n) state.isWhole = false;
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
  else txn(call.request);
  return { need: { kind: "keys", accesses }, isWhole: state.isWhole };
}

/**
 * Returns whether the request is a serializable read, which any member may serve from stale state.
 */
export function mayBeStale(call: KeyRequest): boolean {
  if (call.method === "Range") return call.request.serializable;
  if (call.method !== "Txn") return false;
  const { success, failure } = call.request;
  return [...success, ...failure].every(({ requestRange }) => requestRange?.serializable === true);
}
