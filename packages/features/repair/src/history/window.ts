/** The part of the log that can complete a corrupt store. */

import { assert } from "@kvorum/base";
import type { StoreFacts, StoreRecords } from "@kvorum/offline";
import { type Effect, effectOf, isWrite, type Write } from "@kvorum/offline";
import type { LogSurvey } from "@kvorum/storage";
import type { KeySurvey } from "./key-survey.ts";
import { maxReplayedOperations, operationsOf } from "./replay-limit.ts";

export interface SalvageTask extends Pick<StoreFacts, "applied" | "isAppliedExact"> {
  readonly records: StoreRecords;
  readonly keys: KeySurvey;
  readonly compacted: number;
  readonly isAuthEnabled: boolean;
  readonly log: LogSurvey;
  /** Whether entries that are not certain are applied too. */
  readonly mayGuess?: boolean;
  /** Earlier writes are ignored, like purged ones. By default, it depends on the heap limit. */
  readonly maxOperations?: number | undefined;
}

/** The consecutive entries around the applied index. */
export interface Window {
  readonly first: number;
  readonly last: number;
  /** Whether the log has earlier entries, which did not fit in memory. */
  readonly isShortened: boolean;
  /** The last entry whose changes can be in the store. It is `last` if the applied index is inexact. */
  readonly lastStored: number;
  readonly writes: ReadonlyMap<number, Write>;
  /** The entries that are not writes, but matter. */
  readonly effects: ReadonlyMap<number, Effect>;
}

export function* readWindow({
  log,
  applied,
  isAppliedExact,
  maxOperations = maxReplayedOperations(),
}: SalvageTask): Generator<number, Window> {
  const { spans } = log;
  const around = spans.findLast(({ first }) => first <= applied.index + 1);
  const span = isAppliedExact ? around : (spans.find(({ last }) => last > applied.index) ?? around);
  const { first: start = 1, last: end = 0 } = span ?? {};
  // Entries that the store has passed may have been replaced, unless they were committed.
  const last =
    end < applied.index
      ? Math.min(end, log.committedIndex)
      : log.reach({ index: Math.max(applied.index, start - 1), term: applied.term }).index;
  const effects = new Map<number, Effect>();
  const writes = new Map<number, Write>();
  let [first, operationsCount] = [start, 0];
  for (const entry of log.entries(start, last)) {
    const effect = effectOf(entry);
    if (isWrite(effect)) writes.set(entry.Index, effect);
    else if (effect !== null) effects.set(entry.Index, effect);
    if (isWrite(effect)) operationsCount += operationsOf(effect);
    for (; operationsCount > maxOperations && !(isAppliedExact && first > applied.index); first++) {
      const dropped = writes.get(first);
      if (dropped !== undefined) operationsCount -= operationsOf(dropped);
      writes.delete(first);
      effects.delete(first);
    }
    yield (entry.Index - start) / (last - start + 1);
  }
  const lastStored = isAppliedExact ? Math.min(last, applied.index) : last;
  assert(
    !isAppliedExact || first <= Math.max(start, applied.index + 1),
    "the window has dropped an entry of the tail",
  );
  return { first, last, isShortened: first > start, lastStored, effects, writes };
}
