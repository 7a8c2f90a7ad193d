/** Computes the keys that a request may write, and the state of a key after the write. */

import { bytesToLatin1 } from "@kvorum/base";
import type { mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import { contains, type Interval, intervalOf } from "../grpc/key-range.ts";

/** The keys that a request may write. A key's name is its bytes as a latin1 string. */
export interface WrittenKeys {
  readonly names: ReadonlySet<string>;
  readonly ranges: readonly Interval[];
}

/** A write that was applied. */
export type KeyChange =
  { readonly name: string; readonly put: pb.PutRequest } | { readonly deleted: Interval };

/** Returns all keys that `operations` could write, on any branch of their transactions. */
export function writtenKeys(operations: readonly pb.RequestOp[]): WrittenKeys {
  const names = new Set<string>();
  const ranges: Interval[] = [];
  const add = ({ requestPut, requestDeleteRange, requestTxn }: pb.RequestOp): void => {
    if (requestPut !== null) names.add(bytesToLatin1(requestPut.key));
    if (requestDeleteRange !== null) {
      if (requestDeleteRange.rangeEnd.length > 0) ranges.push(intervalOf(requestDeleteRange));
      else names.add(bytesToLatin1(requestDeleteRange.key));
    }
    if (requestTxn !== null) [...requestTxn.success, ...requestTxn.failure].forEach(add);
  };
  operations.forEach(add);
  return { names, ranges };
}

/** Returns the writes that were applied, in order. */
export function changesOf(
  operations: readonly pb.RequestOp[],
  responses: readonly pb.ResponseOp[],
): readonly KeyChange[] {
  return operations.flatMap(({ requestPut, requestDeleteRange, requestTxn }, i) => {
    if (requestPut !== null) return [{ name: bytesToLatin1(requestPut.key), put: requestPut }];
    if (requestDeleteRange !== null) return [{ deleted: intervalOf(requestDeleteRange) }];
    const response = responses[i]?.responseTxn ?? null;
    if (requestTxn === null || response === null) return [];
    return changesOf(
      response.succeeded ? requestTxn.success : requestTxn.failure,
      response.responses,
    );
  });
}

/** Returns a key's state after the changes of one revision, or null if the key does not exist. */
export function changedKey(
  name: string,
  before: mvccpb.KeyValue | null,
  changes: readonly KeyChange[],
  revision: number,
): mvccpb.KeyValue | null {
  let kv = before;
  for (const change of changes) {
    if ("deleted" in change) {
      if (contains(change.deleted, name)) kv = null;
      continue;
    }
    if (change.name !== name) continue;
    const { put } = change;
    kv = {
      key: put.key,
      createRevision: kv?.createRevision ?? revision,
      modRevision: revision,
      version: (kv?.version ?? 0) + 1,
      value: put.ignoreValue && kv !== null ? kv.value : put.value,
      lease: put.ignoreLease && kv !== null ? kv.lease : put.lease,
    };
  }
  return kv;
}
