/** Finds the chains that a target can refer to, from their listings alone. */

import {
  clusterOf,
  compareAge,
  isBehind,
  lastConfirmed,
  resetAfter,
  restorableRanges,
  sharesLog,
  startMsOf,
  supersedingFull,
  type UsableChain,
  wasReplaced,
  withoutUnreadable,
} from "./chains.ts";

export type Target =
  | { readonly kind: "latest" }
  /**
   * A revision selects the state right after the write that created it. A time is in Unix
   * milliseconds.
   */
  | { readonly kind: "revision" | "index" | "time"; readonly value: number };

/** Omits the chains that another one has continued or replaced by the target's time. */
export function matchingChains(chains: readonly UsableChain[], target: Target): UsableChain[] {
  return chains.filter((chain) => {
    if (target.kind === "index" || target.kind === "revision") {
      return chain.fulls[0][target.kind] <= target.value && target.value <= chain.end[target.kind];
    }
    const timeMs = target.kind === "latest" ? Number.POSITIVE_INFINITY : target.value;
    if (startMsOf(chain) > timeMs || isOvertaken(chain, chains, timeMs)) return false;
    // A later chain may claim this time only because its writer's clock was wrong.
    if (timeMs < lastConfirmed(chain).timeMs) return true;
    const isContinued = chains.some(
      (other) => isBehind(chain, other) && startMsOf(other) <= timeMs,
    );
    if (isContinued && !wasReplaced(chain, chains)) return false;
    return supersedingFull(chain, chains, (full) => full.timeMs <= timeMs) === undefined;
  });
}

/**
 * If one of two chains ends exactly at the other's first snapshot, both contain that state. Returns
 * the earlier chain, whose log has the exact position of a revision, unless it is damaged.
 */
export function atJunction(chains: readonly UsableChain[]): UsableChain | undefined {
  const [a, b, ...others] = chains.toSorted((x, y) => x.fulls[0].index - y.fulls[0].index);
  if (!a || !b || others.length > 0 || a.end.index !== b.fulls[0].index || !sharesLog(a, b))
    return undefined;
  return restorableRanges(withoutUnreadable(a)).at(-1)?.lastIndex === a.end.index ? a : b;
}

/**
 * Whether a chain that was written later makes `chain` redundant. If two members start a chain
 * concurrently, one abandons its chain, possibly after the other chain's last snapshot.
 */
function isOvertaken(chain: UsableChain, chains: readonly UsableChain[], timeMs: number): boolean {
  const { end, segments } = chain;
  return (
    resetAfter(chain, chains) === undefined &&
    chains.some(
      (other) =>
        clusterOf(other) === clusterOf(chain) &&
        !isBehind(other, chain) &&
        startMsOf(other) <= timeMs &&
        (segments.length === 0 || timeMs >= end.timeMs) &&
        compareAge(lastConfirmed(other), lastConfirmed(chain)) > 0 &&
        other.end.revision >= end.revision &&
        (segments.length === 0 || other.fulls.at(-1)!.index >= end.index),
    )
  );
}
