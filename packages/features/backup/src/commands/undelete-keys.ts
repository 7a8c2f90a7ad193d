/**
 * Compares keys from a past state with the keys of a running cluster, and writes the past values
 * back in guarded transactions.
 */

import { concatBytes, equalBytes } from "@kvorum/base";
import { ofKey, ofPrefix } from "@kvorum/feature-kit";
import {
  hasLease,
  type PastReader,
  readKeys,
  readPages,
  transactionsOf,
  writeBytes,
  writeGuarded,
} from "@kvorum/feature-kit/command";
import type { mvccpb } from "@kvorum/proto";
import type { Client } from "@kvorum/transport";

/** Well within etcd's default request limit of 1.5 MiB. */
const TXN_BYTES = 1 << 20;

export interface Selection {
  readonly prefix: Uint8Array;
  /** Selects only the key that equals `prefix`. */
  readonly isSingleKey?: boolean;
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
  const { prefix, toPrefix, isSingleKey } = selection;
  for await (const kvs of readPages(read, (isSingleKey ? ofKey : ofPrefix)(prefix))) {
    const keys = kvs.map(({ key }) => ({
      key: concatBytes([toPrefix, key.subarray(prefix.length)]),
    }));
    const { revision, entries } = await readKeys(client, keys);
    const steps = kvs.map((past, i): Step => {
      const live = entries[i];
      const action = actionFor(past, live, selection.overwrites);
      return { action, ...keys[i]!, value: past.value, modRevision: live?.modRevision ?? 0 };
    });
    yield { steps, revision };
  }
}

function actionFor(
  past: mvccpb.KeyValue,
  live: mvccpb.KeyValue | undefined,
  overwrites: boolean,
): Action {
  if (live !== undefined && equalBytes(live.value, past.value)) return "unchanged";
  if (hasLease(past) || hasLease(live)) return "leased";
  if (live === undefined) return "create";
  return overwrites ? "revert" : "changed";
}

/**
 * Writes the steps. Returns the steps that were not written because their key changed after the
 * comparison.
 */
export async function writeSteps(client: Client, steps: readonly Step[]): Promise<Step[]> {
  const failed: Step[] = [];
  for (const group of transactionsOf(steps, TXN_BYTES, ({ key, value }) =>
    writeBytes(key, value),
  )) {
    if ((await writeGuarded(client, group)) !== null) continue;
    const half = group.length >> 1;
    if (half === 0) failed.push(...group);
    else {
      failed.push(...(await writeSteps(client, group.slice(0, half))));
      failed.push(...(await writeSteps(client, group.slice(half))));
    }
  }
  return failed;
}
