/** `--undo`: selects the writes of certain revisions, but not those of other clients in between. */

import { bytesToLatin1 } from "@kvorum/base";
import { badArguments } from "@kvorum/command-kit";
import { type Interval, toRequest } from "@kvorum/feature-kit";
import {
  hasValue,
  isSuperseded,
  readKeys,
  type Session,
  skippingQueue,
  transactionsOf,
} from "@kvorum/feature-kit/command";
import type { Client } from "@kvorum/transport";
import { watchUntil } from "../watch-source.ts";
import { type PastPair, pairOf } from "./pairs.ts";

/** Runs of consecutive revisions, in ascending order. */
export type Runs = readonly (readonly [first: number, last: number])[];

export function parseRuns(text: string): Runs {
  let previous = 1;
  return text.split(",").map((part) => {
    const match = /^(\d{1,15})(?:-(\d{1,15}))?$/.exec(part);
    const [first, last] = [Number(match?.[1]), Number(match?.[2] ?? match?.[1])];
    if (!(previous < first && first <= last))
      throw badArguments("--undo takes ascending revisions above 1, such as 57 or 57-60,64");
    previous = last;
    return [first, last];
  });
}

/**
 * Yields the state of each key before and after the revisions wrote it. If another revision wrote
 * the key in between, only the later writes are undone.
 * @param planRevision - keys that were written again up to this revision are skipped.
 * If it is null, they become conflicts when the plan is applied.
 */
export async function* pairsOfRuns(
  session: Session,
  client: Client,
  keys: Interval,
  runs: Runs,
  planRevision: number | null,
): AsyncGenerator<PastPair> {
  const written = new Map<string, { key: Uint8Array; before: number; after: number }>();
  const overwritten = new Set<string>();
  const span = { start: runs[0]![0], end: runs.at(-1)![1] };
  let run = 0;
  await watchUntil(session, client, toRequest(keys), span, ({ key, revision }) => {
    while (runs[run]![1] < revision) run++;
    const name = bytesToLatin1(key);
    if (revision < runs[run]![0]) {
      if (written.has(name)) overwritten.add(name);
      return;
    }
    const earlier = overwritten.delete(name) ? undefined : written.get(name);
    written.set(name, { key, before: earlier?.before ?? revision - 1, after: revision });
  });
  // If a compaction has canceled the watch, this read fails too.
  await readKeys(client, [{ key: keys.start, revision: span.start - 1 }]);
  for (const group of transactionsOf(written.values(), 1 << 20, ({ key }) => key.length)) {
    const read = async (at: "before" | "after" | number) => {
      const reads = group.map((one) => ({
        key: one.key,
        revision: typeof at === "number" ? at : one[at],
      }));
      return (await readKeys(client, reads)).entries;
    };
    const [pasts, results] = [await read("before"), await read("after")];
    const planned = planRevision === null ? results : await read(planRevision);
    for (const [i, { key, before }] of group.entries()) {
      const pair = pairOf(key, pasts[i], results[i], before);
      if (isSuperseded(results[i], planned[i]) && !hasValue(results[i], pair.wanted))
        yield { ...pair, current: planned[i], skip: "changed" };
      // The user has named the revision of a deletion, so its jobs are restored.
      else yield pair.current === undefined ? pair : skippingQueue(pair);
    }
  }
}
