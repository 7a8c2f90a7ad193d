/** Compares the source of an import with the cluster. */

import { bytesToText, textToBytes } from "@kvorum/base";
import { ofPrefix } from "@kvorum/feature-kit";
import {
  entriesAt,
  hasValue,
  type Pair,
  type Plan,
  readKeys,
  skipOf,
  skippingQueue,
  transactionsOf,
} from "@kvorum/feature-kit/command";
import { toBytes } from "@kvorum/key-formats/bytes";
import { storedValue } from "@kvorum/key-formats/consul";
import type { Client } from "@kvorum/transport";
import type { Source } from "./source.ts";

/** The value to store, or null to delete the key. */
export type Value = Uint8Array | null;

const READ_REQUEST_BYTES = 256 << 10;

/** @param pruned - the prefix under which the keys that the source lacks are deleted, or null. */
export async function* pairsAt(
  client: Client,
  source: Source,
  pruned: string | null,
  revision: number,
): AsyncGenerator<Pair<Value>> {
  const reads = source.entries.map((entry) => ({ entry, key: textToBytes(entry.key), revision }));
  for (const group of transactionsOf(reads, READ_REQUEST_BYTES, ({ key }) => key.length)) {
    const { entries } = await readKeys(client, group);
    for (const [i, { entry, key }] of group.entries()) {
      const current = entries[i];
      const wanted = toBytes(storedValue(entry, current && bytesToText(current.value)));
      const pair = { key, wanted, source: wanted, hadLease: entry.hadLease, current };
      yield pruned === null ? pair : skippingQueue(pair);
    }
  }
  if (pruned === null) return;
  const names = new Set(source.entries.map(({ key }) => key));
  const skipped = new Set(source.skipped.map((path) => `${path}/`));
  for await (const current of entriesAt(client, ofPrefix(textToBytes(pruned)), revision)) {
    const name = bytesToText(current.key);
    if (names.has(name)) continue;
    const path = `${name.slice(pruned.length)}/`;
    const isKept = [...path.matchAll(/\//g)].some(({ index }) =>
      skipped.has(path.slice(0, index + 1)),
    );
    yield skippingQueue({
      key: current.key,
      wanted: null,
      source: null,
      hadLease: false,
      current,
      skip: isKept ? "kept" : undefined,
    });
  }
}

/**
 * Returns the keys that now need a write that the plan does not show. The guards of the writes would
 * miss the keys that the plan leaves unchanged, and would stop a large import only partway.
 */
export async function conflictsOf(
  plan: Plan<Value>,
  livePairs: AsyncIterable<Pair<Value>>,
  signal: AbortSignal,
): Promise<Uint8Array[]> {
  const planned = new Map(
    plan.groups.flat().map((step) => [bytesToText(step.key), step.modRevision]),
  );
  const conflicts: Uint8Array[] = [];
  for await (const pair of livePairs) {
    signal.throwIfAborted();
    if (hasValue(pair.current, pair.wanted)) continue;
    const guard = planned.get(bytesToText(pair.key));
    if (
      guard === undefined ? skipOf(pair) === undefined : guard !== (pair.current?.modRevision ?? 0)
    )
      conflicts.push(Buffer.from(pair.key));
  }
  return conflicts;
}
