/**
 * Compares keys from a past state with the keys of a running cluster, and writes the past values
 * back in guarded transactions.
 */

import { concatBytes, equalBytes, prefixEnd } from "@kvorum/base";
import { type Client, kv } from "@kvorum/client";
import { type Init, type mvccpb, etcdserverpb as pb } from "@kvorum/proto";

/** etcd's default `--max-txn-ops`. */
const TXN_OPERATIONS = 128;
/** Leaves room for encoding overhead within etcd's default request limit of 1.5 MiB. */
const TXN_BYTES = 1 << 20;

/** Reads a page of the past state. */
export type PastReader = (
  range: Pick<pb.RangeRequest, "key" | "rangeEnd" | "limit">,
) => Promise<pb.RangeResponse>;

export interface Selection {
  readonly prefix: Uint8Array;
  readonly toPrefix: Uint8Array;
  readonly overwrites: boolean;
}

/** What undelete does with a key. Keys marked `changed` or `leased` are skipped. */
export type Action = "create" | "revert" | "changed" | "leased" | "unchanged";

export interface Step {
  readonly action: Action;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The key's mod revision in the running cluster, or 0 if the key does not exist. */
  readonly modRevision: number;
}

/** Yields the steps for one page of keys at a time, with the revision at which they were compared. */
export async function* compareKeys(client: Client, read: PastReader, selection: Selection) {
  const { prefix, toPrefix } = selection;
  const zero = new Uint8Array(1);
  const rangeEnd = prefixEnd(prefix);
  for (let start = prefix.length === 0 ? zero : prefix; ; ) {
    const { kvs, more } = await read({ key: start, rangeEnd, limit: TXN_OPERATIONS });
    if (kvs.length === 0) return;
    const keys = kvs.map(({ key }) => concatBytes([toPrefix, key.subarray(prefix.length)]));
    const { header, responses } = await client.unary(kv.txn, {
      success: keys.map((key) => ({ requestRange: { key } })),
    });
    const steps = kvs.map((past, i): Step => {
      const live = responses[i]!.responseRange!.kvs[0];
      const action = actionFor(past, live, selection.overwrites);
      return { action, key: keys[i]!, value: past.value, modRevision: live?.modRevision ?? 0 };
    });
    yield { steps, revision: header!.revision };
    if (!more) return;
    start = concatBytes([kvs.at(-1)!.key, zero]);
  }
}

function actionFor(
  past: mvccpb.KeyValue,
  live: mvccpb.KeyValue | undefined,
  overwrites: boolean,
): Action {
  if (live !== undefined && equalBytes(live.value, past.value)) return "unchanged";
  // A key with a lease is a lock or a registration, whose owner may no longer exist.
  if (past.lease !== 0n || (live?.lease ?? 0n) !== 0n) return "leased";
  if (live === undefined) return "create";
  return overwrites ? "revert" : "changed";
}

/**
 * Writes the steps. Returns the steps that were not written because their key changed after the
 * comparison.
 */
export async function writeSteps(client: Client, steps: readonly Step[]): Promise<Step[]> {
  if (steps.length === 0) return [];
  const bytes = steps.reduce((sum, { key, value }) => sum + 2 * key.length + value.length, 0);
  if (bytes <= TXN_BYTES || steps.length === 1) {
    const success = steps.map(({ key, value }) => ({ requestPut: { key, value } }));
    if ((await client.unary(kv.txn, { compare: steps.map(guardOf), success })).succeeded) return [];
    if (steps.length === 1) return [...steps];
  }
  const half = steps.length >> 1;
  return [
    ...(await writeSteps(client, steps.slice(0, half))),
    ...(await writeSteps(client, steps.slice(half))),
  ];
}

function guardOf({ key, modRevision }: Step): Init<pb.Compare> {
  const result = pb.CompareResult.EQUAL;
  return modRevision === 0
    ? { key, result, target: pb.CompareTarget.CREATE, createRevision: 0n }
    : { key, result, target: pb.CompareTarget.MOD, modRevision: BigInt(modRevision) };
}
