/** Compares two states of the cluster's history. */

import { compareBytes } from "@kvorum/base";
import type { Client } from "@kvorum/client";
import type { Interval } from "@kvorum/feature-kit";
import { entriesAt, hasLease, type Pair, skippingQueue } from "@kvorum/feature-kit/command";
import type { mvccpb } from "@kvorum/proto";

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
  let past = (await pasts.next()).value;
  let current = (await currents.next()).value;
  while (past !== undefined || current !== undefined) {
    const order = past && current ? compareBytes(past.key, current.key) : past ? -1 : 1;
    const [before, after] = [order <= 0 ? past : undefined, order >= 0 ? current : undefined];
    yield skippingQueue(pairOf((before ?? after)!.key, before, after, sourceRevision));
    if (order <= 0) past = (await pasts.next()).value;
    if (order >= 0) current = (await currents.next()).value;
  }
}
