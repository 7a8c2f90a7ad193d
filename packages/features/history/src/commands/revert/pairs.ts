/** Compares two states of the cluster's history. */

import { compareBytes } from "@kvorum/base";
import type { Interval } from "@kvorum/feature-kit";
import {
  entriesAt,
  hasLease,
  type Pair,
  skippingQueue,
  statesBetween,
} from "@kvorum/feature-kit/command";
import type { mvccpb } from "@kvorum/proto";
import type { Client } from "@kvorum/transport";

type Entry = mvccpb.KeyValue | undefined;

/** The source is the revision of the wanted value. The plan holds no values, so it can be large. */
export type PastPair = Pair<number>;

export function pairOf(key: Uint8Array, past: Entry, current: Entry, source: number): PastPair {
  return { key, wanted: past?.value ?? null, hadLease: hasLease(past), current, source };
}

/** Skips the keys that did not exist in the past state. */
export async function* keepingNew(pairs: AsyncIterable<PastPair>): AsyncGenerator<PastPair> {
  for await (const pair of pairs)
    yield pair.wanted === null ? { ...pair, skip: pair.skip ?? "new" } : pair;
}

/** Yields each key that exists at either revision, in order. */
export async function* pairsBetween(
  client: Client,
  keys: Interval,
  sourceRevision: number,
  planRevision: number,
): AsyncGenerator<PastPair> {
  const pasts = entriesAt(client, keys, sourceRevision);
  const currents = entriesAt(client, keys, planRevision);
  for await (const { key, past, current } of statesBetween(pasts, currents, compareBytes))
    yield skippingQueue(pairOf(key, past, current, sourceRevision));
}
