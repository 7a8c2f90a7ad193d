/** Replays what an archive holds after a restore point, across gaps, chains and earlier restores. */

import { messageOf } from "@kvorum/base";
import type { ApplyOutcome, Store } from "@kvorum/store";
import {
  type Chain,
  clusterOf,
  compareAge,
  isSameCluster,
  isUsable,
  resetAfter,
  sharesLog,
  type UsableChain,
} from "../archive/chains.ts";
import type { Manifest } from "../format/metadata.ts";
import type { OfflineStore } from "./offline-store.ts";
import { applySegments, loadFull, type ReplayContext } from "./replay.ts";

export interface HistoryObserver {
  /** Called after each later entry. */
  applied(store: Store, outcome: ApplyOutcome): void;
  /**
   * Called with a full snapshot that does not directly follow the last observed entry.
   * @param isSameLog - whether the snapshot continues the history that was observed last.
   */
  skippedTo(store: Store, isSameLog: boolean): void;
}

/** The chains that hold one Raft log. */
type Log = [UsableChain, ...UsableChain[]];

/** Returns the log of `chain`, followed by the logs with which its cluster restarted later, oldest first. */
export function logsFrom(chain: UsableChain, chains: readonly Chain[]): [Log, ...Log[]] {
  const logs: [Log, ...Log[]] = [[chain]];
  const others = chains
    .filter(isUsable)
    .filter((other) => other !== chain && isSameCluster(clusterOf(other), clusterOf(chain)))
    .sort((a, b) => compareAge(a.fulls[0].chainStart, b.fulls[0].chainStart));
  for (const other of others) {
    const log = logs.find((one) => one.every((member) => sharesLog(member, other)));
    const isLater =
      compareAge(other.fulls[0].chainStart, chain.end) > 0 ||
      resetAfter(chain, [other]) !== undefined;
    if (log !== undefined) log.push(other);
    else if (isLater) logs.push([other]);
  }
  return logs;
}

/**
 * Reports each entry of `log` once, in order. It reports the parts that it cannot replay as warnings,
 * because they must not prevent the restore of an earlier state.
 * @param start - the state after which to report, which this function changes and closes. If it is
 *   null, the whole log is reported.
 */
export async function observeLog(
  context: ReplayContext<OfflineStore>,
  log: Readonly<Log>,
  start: OfflineStore | null,
  { observer, signal }: { readonly observer: HistoryObserver; readonly signal: AbortSignal },
): Promise<void> {
  const untried = new Map(
    log.flatMap((chain) => chain.fulls.map((full) => [full, chain] as const)),
  );
  /** The index of the last observed state, or -1. */
  let reached = start?.index ?? -1;
  let problem: string | undefined;
  const warn = (lastIndex: number): void => {
    context.onWarning?.(
      `cannot check every write from index ${reached + 1} to ${lastIndex} of cluster ${clusterOf(log[0])} for revocations and handovers: ${problem ?? "the archive has a gap"}`,
    );
    problem = undefined;
  };

  let state = start;
  for (
    let full = start?.full ?? nextFull(untried, reached);
    full;
    full = nextFull(untried, reached)
  ) {
    const { chain: name } = full;
    const chain = log.find((one) => one.name === name);
    untried.delete(full);
    try {
      // The restore may have fallen back to a chain that does not look like part of this log.
      if (chain === undefined) continue;
      state ??= await loadFull(context, chain, full);
      if (state.index > reached) {
        if (reached >= 0) warn(state.index);
        observer.skippedTo(state.store, reached >= 0);
        reached = state.index;
      }
      state.onApplied = (store, outcome) => {
        if (store.appliedIndex <= reached) return;
        observer.applied(store, outcome);
        reached = store.appliedIndex;
        problem = undefined;
      };
      await applySegments(context, chain, state, { kind: "index", value: chain.end.index });
    } catch (error) {
      signal.throwIfAborted();
      problem ??= messageOf(error);
    } finally {
      // A replay from these snapshots would stop at the same entry.
      for (const other of chain?.fulls ?? [])
        if (state !== null && other.index <= state.index) untried.delete(other);
      await state?.close();
      state = null;
    }
  }
  const lastIndex = Math.max(...log.map((chain) => chain.lastIndex));
  if (reached < lastIndex) warn(lastIndex);
}

/** Prefers the newest snapshot whose chain has the entry after `reached`, and then the next snapshot. */
function nextFull(
  untried: ReadonlyMap<Manifest, UsableChain>,
  reached: number,
): Manifest | undefined {
  const continuing = new Set(
    [...new Set(untried.values())].filter(({ segments }) =>
      segments.some(({ first, last }) => first <= reached + 1 && last > reached),
    ),
  );
  const fulls = [...untried.keys()].sort((a, b) => a.index - b.index);
  return (
    fulls.findLast((full) => full.index <= reached && continuing.has(untried.get(full)!)) ??
    fulls.find(({ index }) => index > reached)
  );
}
