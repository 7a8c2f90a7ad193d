/** Reads keys from a past state, and writes them back in guarded transactions. */

import { type GuardedWrite, TXN_OPERATIONS } from "@kvorum/key-formats/planner";
import { type Init, type mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import { type Client, kv } from "@kvorum/transport";
import { type Interval, keyAfter, toRequest } from "../calls/ranges.ts";

/** An upper bound for the encoding of one guard and one operation, without their keys and value. */
const OPERATION_BYTES = 48;

/** Reads a page of one state. */
export type PastReader = (
  range: Pick<pb.RangeRequest, "key" | "rangeEnd" | "limit">,
) => Promise<pb.RangeResponse>;

/** Yields the keys in order, in pages that one transaction can read. */
export async function* readPages(read: PastReader, { start, end }: Interval) {
  for (;;) {
    const { kvs, more } = await read({ ...toRequest({ start, end }), limit: TXN_OPERATIONS });
    if (kvs.length === 0) return;
    yield kvs;
    if (!more) return;
    start = keyAfter(kvs.at(-1)!.key);
  }
}

/** Yields the keys at one revision, in order. */
export async function* entriesAt(
  client: Client,
  keys: Interval,
  revision: number,
): AsyncGenerator<mvccpb.KeyValue, undefined> {
  const pages = readPages((range) => client.unary(kv.range, { ...range, revision }), keys);
  for await (const page of pages) yield* page;
}

/** Reads up to 128 keys, each at its `revision` or else the current one. */
export async function readKeys(
  client: Client,
  keys: readonly { readonly key: Uint8Array; readonly revision?: number }[],
): Promise<{ revision: number; entries: (mvccpb.KeyValue | undefined)[] }> {
  const { header, responses } = await client.unary(kv.txn, {
    success: keys.map(({ key, revision = 0 }) => ({ requestRange: { key, revision } })),
  });
  const entries = responses.map(({ responseRange }) => responseRange!.kvs[0]);
  return { revision: header!.revision, entries };
}

/** A key with a lease is a lock or a registration, whose owner may no longer exist. */
export const hasLease = (entry: mvccpb.KeyValue | undefined): boolean =>
  (entry?.lease ?? 0n) !== 0n;

/** The share of a transaction's size that one write takes. */
export const writeBytes = (key: Uint8Array, value: Uint8Array | null): number =>
  2 * key.length + (value?.length ?? 0) + OPERATION_BYTES;

/** Writes all keys in one transaction, and returns its revision. Returns null if a guard failed. */
export async function writeGuarded(
  client: Client,
  writes: readonly GuardedWrite<Uint8Array>[],
): Promise<number | null> {
  const { succeeded, header } = await client.unary(kv.txn, {
    compare: writes.map(guardOf),
    success: writes.map(({ key, value }) =>
      value === null ? { requestDeleteRange: { key } } : { requestPut: { key, value } },
    ),
  });
  return succeeded ? header!.revision : null;
}

function guardOf({ key, modRevision }: GuardedWrite<Uint8Array>): Init<pb.Compare> {
  const result = pb.CompareResult.EQUAL;
  return modRevision === 0
    ? { key, result, target: pb.CompareTarget.CREATE, createRevision: 0n }
    : { key, result, target: pb.CompareTarget.MOD, modRevision: BigInt(modRevision) };
}
