/** Compares the result of a plan with the ledger. */

import assert from "node:assert/strict";
import { openStore } from "@kvorum/archive";
import { finishSteps } from "@kvorum/base";
import { unreferencedTimers } from "@kvorum/base/system";
import { type DataLayout, LmdbBackend, LogSurvey, NodeFileSystem } from "@kvorum/storage";
import type { Store } from "@kvorum/store";
import { applyEntry, type History, type State, stateOf } from "./history.ts";

/** The `plan` field of `kvorum repair -w json`. */
export interface PrintedPlan {
  readonly kind: string;
  readonly reason?: string;
  readonly steps?: readonly string[];
  readonly options?: readonly string[];
  readonly losses?: readonly string[];
  readonly warnings?: readonly string[];
  readonly uncertainKeys?: readonly string[];
  readonly caveats?: readonly string[];
  readonly keptIndex?: number;
  readonly keysCount?: number | null;
  readonly proved?: { readonly index: number | null; readonly revision: number };
}

/** Loads the store and applies the rest of the log, as a member does at startup. */
export async function readAfterStart<Result>(
  { snapDirectory, walDirectory }: DataLayout,
  read: (store: Store) => Result,
): Promise<Result> {
  const options = { directory: snapDirectory, timers: unreferencedTimers, isSynced: false };
  const backend = LmdbBackend.open({ ...options, onFailure: assert.ifError });
  try {
    const store = openStore(backend);
    const log = finishSteps(
      LogSurvey.read({ fileSystem: new NodeFileSystem(), directory: walDirectory }),
    );
    const first = store.appliedIndex + 1;
    for (const entry of log.entries(first, log.highest.index)) applyEntry(store, entry);
    return read(store);
  } finally {
    await backend.close();
  }
}

export const stateAfterStart = (layout: DataLayout): Promise<State> =>
  readAfterStart(layout, stateOf);

export const hasSameValues = (a: State, b: State): boolean =>
  a.keys.size === b.keys.size &&
  [...a.keys].every(([key, { value }]) => b.keys.get(key)?.value === value);

/**
 * @param member.intactIndex - the highest index that an intact source of this member had.
 * @param member.hasStalePages - whether blocks of the store have kept their earlier contents.
 */
export function checkSalvage(
  { ledger, entries }: History,
  plan: PrintedPlan,
  actual: State,
  { intactIndex, hasStalePages }: { readonly intactIndex: number; readonly hasStalePages: boolean },
): void {
  const { keptIndex = 0, proved, losses = [], uncertainKeys = [] } = plan;
  const expected = ledger[keptIndex];
  assert.ok(expected !== undefined, `the history has no index ${keptIndex}`);
  assert.equal(actual.keys.size, plan.keysCount ?? actual.keys.size, "the number of keys is wrong");
  if (proved !== undefined && proved.index !== null)
    assert.equal(proved.revision, ledger[proved.index]!.revision, "the proved revision is wrong");
  if (plan.kind !== "readable-records") {
    assert.deepEqual(actual.keys, expected.keys, `the keys are not those of index ${keptIndex}`);
    assert.ok(keptIndex >= intactIndex, `an intact source reached index ${intactIndex}`);
    return;
  }
  const line = losses.find((loss) => loss.startsWith("Keys:")) ?? "";
  const gaps = [
    ...line.matchAll(/from (?:revision (\d+)|the start) to (?:revision (\d+)|the end)/g),
  ];
  const isInGap = (revision: number) =>
    gaps.some(([, from = 0, to = Infinity]) => Number(from) <= revision && revision <= Number(to));
  const [, compacted = 0] = /compacted at revision (\d+)/.exec(`${plan.caveats}`) ?? [];
  const hasGuessed = plan.caveats?.some((caveat) => caveat.includes("most likely")) === true;
  for (const key of new Set([...actual.keys.keys(), ...expected.keys.keys()])) {
    const value = actual.keys.get(key)?.value;
    const valueAt = (state: State) => state.keys.get(key)?.value;
    // A wrong guess applies a write that had failed, so the plan must name that very key.
    const isGuess = hasGuessed && uncertainKeys.includes(JSON.stringify(key));
    assert.ok(
      value === undefined ||
        ledger.some((state) => valueAt(state) === value) ||
        (isGuess && entries.some((entry) => mentions(entry, key, value))),
      `${key} never had ${value}`,
    );
    // The store can hold later writes than the plan promises.
    const kept = ledger.slice(Math.max(keptIndex, intactIndex));
    if (kept.some((state) => valueAt(state) === value) || isNamed(key, uncertainKeys)) continue;
    const changedAt = ledger.findLastIndex(
      (state, i) =>
        i > 0 &&
        i <= Math.max(keptIndex, intactIndex) &&
        state.keys.get(key)?.revision !== ledger[i - 1]!.keys.get(key)?.revision,
    );
    // A deleted key returns with a record from a gap if a compaction has dropped its deletion.
    const hasReturned = valueAt(kept[0]!) === undefined && isInGap(actual.keys.get(key)!.revision);
    if (hasReturned) continue;
    assert.ok(changedAt > intactIndex, `an intact source had ${key} of index ${changedAt}`);
    const { revision } = ledger[changedAt]!;
    assert.ok(
      isInGap(revision) || (hasStalePages && revision <= Number(compacted)),
      `the loss of ${key} at index ${changedAt} is not named`,
    );
  }
}

/** @param value - as in `State`, where the start of the value precedes the first slash. */
function mentions({ Data }: History["entries"][number], key: string, value: string): boolean {
  const data = Buffer.from(Data ?? []);
  return data.includes(key) && data.includes(value.split("/")[0]!);
}

function isNamed(key: string, names: readonly string[]): boolean {
  return names.some((name) => {
    const [, start, end] = /^"(.*?)"(?: to "(.*)")?$/.exec(name) ?? [];
    return start === undefined || key === start || (start < key && key < (end ?? ""));
  });
}
