/** Selects the chain and the position that a restore reproduces. */

import { BackupError } from "../errors.ts";
import type { Point } from "../format/metadata.ts";
import { chainStartMs } from "../format/names.ts";
import { CLOCK_TOLERANCE_MS } from "../limits.ts";
import type { Archive } from "./archive.ts";
import {
  type Chain,
  clusterOf,
  compareAge,
  isBehind,
  isSameCluster,
  isUsable,
  lastConfirmed,
  problemsOf,
  resetAfter,
  restorableRanges,
  sharesLog,
  supersedingFull,
  type UsableChain,
  unreachable,
  wasReplaced,
} from "./chains.ts";
import { furthestCopy } from "./copies.ts";
import { describeMoment, iso, pointAt } from "./timeline.ts";

/** How many problems of each chain an error message shows. */
const LISTED_PROBLEMS = 5;

export type Target =
  | { readonly kind: "latest" }
  /**
   * A revision selects the state right after the write that created it. A time is in Unix
   * milliseconds.
   */
  | { readonly kind: "revision" | "index" | "time"; readonly value: number };

export interface RestorePoint {
  readonly chain: UsableChain;
  readonly stop: { readonly kind: "revision" | "index"; readonly value: number };
  /** `revision` and `timeMs` are null unless the archive's metadata records them. */
  readonly revision: number | null;
  readonly timeMs: number | null;
  /** Why the state may differ from the one at the requested time. */
  readonly warning: string | null;
}

/** @param chainName - empty to select the only history that matches. @throws BackupError */
export async function findRestorePoint(
  archive: Archive,
  chains: readonly Chain[],
  target: Target,
  chainName: string,
): Promise<RestorePoint> {
  const usable = chains.filter(isUsable);
  const candidates = chainName === "" ? usable : [namedChain(chains, chainName)];
  if (candidates.length === 0) {
    const problem = chains.flatMap(({ problems }) => problems)[0];
    const reason = problem === undefined ? "" : `: ${problem.message}`;
    throw new BackupError(`${archive.destination.url} contains no complete backup${reason}`);
  }
  const chain = await onlyMatch(archive, candidates, target);
  if (target.kind === "latest") {
    if (chainName === "") rejectNewerFragment(chain, chains);
    return at(chain, chain.end);
  }
  if (target.kind !== "time") {
    return {
      chain,
      stop: { kind: target.kind, value: target.value },
      revision: null,
      timeMs: null,
      warning: null,
    };
  }
  const { point, warning } = await pointAt(archive, chain, target.value);
  const confirmed = lastConfirmed(chain);
  if (chainName === "" && point.index === confirmed.index && target.value > confirmed.timeMs) {
    rejectNewerFragment(chain, chains);
    const next = usable.find(
      (other) =>
        isSameCluster(clusterOf(other), clusterOf(chain)) && other.fulls[0].timeMs > target.value,
    );
    if (
      next !== undefined &&
      next.fulls[0].index > point.index &&
      next.fulls[0].revision > point.revision
    ) {
      const gap = `the archive has a gap from ${iso(confirmed.timeMs)} to ${iso(next.fulls[0].timeMs)}`;
      throw new BackupError(`${unreachable(gap, point).message} --chain ${chain.name}`);
    }
  }
  return { ...at(chain, point), warning };
}

function at(chain: UsableChain, { index, revision, timeMs }: Point): RestorePoint {
  return { chain, stop: { kind: "index", value: index }, revision, timeMs, warning: null };
}

/** Prevents a silent restore of old data if the newest chain has lost its full snapshots. */
function rejectNewerFragment(chain: UsableChain, chains: readonly Chain[]): void {
  const fragment = chains.find(
    (other) =>
      !isUsable(other) &&
      (other.end === null
        ? other.problems.length > 0 &&
          chainStartMs(other.name) > lastConfirmed(chain).timeMs - CLOCK_TOLERANCE_MS
        : compareAge(other.end, lastConfirmed(chain)) > 0),
  );
  if (fragment === undefined) return;
  throw new BackupError(
    `${noFull(fragment)}; to restore the older chain, use --chain ${chain.name}`,
  );
}

function noFull({ name, problems: [problem] }: Chain): string {
  return `chain ${name} has no full snapshot${problem === undefined ? "" : ` (${problem.message})`}`;
}

export function namedChain(chains: readonly Chain[], name: string): UsableChain {
  const chain = chains.find((candidate) => candidate.name === name);
  if (chain === undefined) {
    throw new BackupError(
      `there is no chain ${JSON.stringify(name)}${listOf(chains.filter(isUsable))}`,
    );
  }
  if (!isUsable(chain)) throw new BackupError(noFull(chain));
  return chain;
}

async function onlyMatch(
  archive: Archive,
  chains: readonly UsableChain[],
  target: Target,
): Promise<UsableChain> {
  const matching = chains.filter((chain) => {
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
  if (matching.length === 1) return matching[0]!;
  const joined =
    target.kind === "index" || target.kind === "revision" ? atJunction(matching) : undefined;
  const selected = joined ?? (await furthestCopy(archive, matching));
  if (selected !== undefined) return selected;
  const wanted =
    target.kind === "latest"
      ? "the latest state"
      : `${target.kind} ${target.kind === "time" ? iso(target.value) : target.value}`;
  const flags = matching.map(({ name }) => `\n  --chain ${name}`);
  throw new BackupError(
    matching.length === 0
      ? `the archive does not contain ${wanted}${listOf(chains)}`
      : `${matching.length} chains match ${wanted}; select one with --chain${listOf(matching)}\nAdd one of these flags:${flags.join("")}`,
  );
}

/**
 * If one of two chains ends exactly at the other's first snapshot, both contain that state. Returns
 * the earlier chain, whose log has the exact position of a revision, unless it is damaged.
 */
function atJunction(chains: readonly UsableChain[]): UsableChain | undefined {
  const [a, b, ...others] = chains.toSorted((x, y) => x.fulls[0].index - y.fulls[0].index);
  if (!a || !b || others.length > 0 || a.end.index !== b.fulls[0].index || !sharesLog(a, b))
    return undefined;
  return restorableRanges(a).at(-1)?.lastIndex === a.end.index ? a : b;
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

/** The first snapshot's time, unless a wrong clock has put it after later objects. */
function startMsOf(chain: UsableChain): number {
  return Math.min(...[...chain.fulls, lastConfirmed(chain)].map(({ timeMs }) => timeMs));
}

function listOf(chains: readonly UsableChain[]): string {
  return chains
    .flatMap((chain) => [
      `\n  ${chain.name}: from ${describeMoment(chain.fulls[0])} to ${describeMoment(chain.end)}`,
      ...problemsOf(chain)
        .slice(0, LISTED_PROBLEMS)
        .map((problem) => `\n    ${problem}`),
    ])
    .join("");
}
