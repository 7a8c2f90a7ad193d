/** Selects the chain and the position that a restore reproduces. */

import { BackupError, ObjectError } from "../errors.ts";
import { describePoint, type Point } from "../format/metadata.ts";
import { type Archive, readAhead } from "./archive.ts";
import {
  type Chain,
  clusterOf,
  gapName,
  gapsOf,
  isUsable,
  resetAfter,
  supersedingFull,
  type UsableChain,
} from "./chains.ts";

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
}

const iso = (timeMs: number): string => new Date(timeMs).toISOString();

/** The error for a restore that cannot get past `point`. */
export function unreachable(reason: string, point: Pick<Point, "index" | "revision">): BackupError {
  return new BackupError(
    `${reason}; the last restorable point before it is ${describePoint(point)}: use --index ${point.index}`,
  );
}

/** @param chainName - empty to select the only chain that matches. @throws BackupError */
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
  const chain = onlyMatch(candidates, target);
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
    };
  }
  const point = await pointAt(archive, chain, target.value);
  if (chainName === "" && point.index === chain.end.index && target.value > point.timeMs) {
    rejectNewerFragment(chain, chains);
    const next = usable.find(
      (other) => clusterOf(other) === clusterOf(chain) && other.fulls[0].timeMs > target.value,
    );
    if (
      next !== undefined &&
      next.fulls[0].index > point.index &&
      next.fulls[0].revision > point.revision
    ) {
      const gap = `the archive has a gap from ${iso(point.timeMs)} to ${iso(next.fulls[0].timeMs)}`;
      throw new BackupError(`${unreachable(gap, point).message} --chain ${chain.name}`);
    }
  }
  return at(chain, point);
}

function at(chain: UsableChain, { index, revision, timeMs }: Point): RestorePoint {
  return { chain, stop: { kind: "index", value: index }, revision, timeMs };
}

/** Prevents a silent restore of old data if the newest chain has lost its full snapshots. */
function rejectNewerFragment(chain: UsableChain, chains: readonly Chain[]): void {
  const fragment = chains.find(
    (other) =>
      !isUsable(other) &&
      (other.end === null
        ? other.problems.length > 0 && other.name > chain.name
        : other.end.timeMs > chain.end.timeMs),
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

function onlyMatch(chains: readonly UsableChain[], target: Target): UsableChain {
  const matching = chains.filter((chain) => {
    if (target.kind === "index" || target.kind === "revision") {
      return chain.fulls[0][target.kind] <= target.value && target.value <= chain.end[target.kind];
    }
    const timeMs = target.kind === "latest" ? Number.POSITIVE_INFINITY : target.value;
    if (chain.fulls[0].timeMs > timeMs || isOvertakenStub(chain, chains, timeMs)) return false;
    return supersedingFull(chain, chains, timeMs) === undefined;
  });
  if (matching.length === 1) return matching[0]!;
  const wanted =
    target.kind === "latest"
      ? "the latest state"
      : `${target.kind} ${target.kind === "time" ? iso(target.value) : target.value}`;
  throw new BackupError(
    matching.length === 0
      ? `the archive does not contain ${wanted}${listOf(chains)}`
      : `${matching.length} chains match ${wanted}; select one with --chain${listOf(matching)}`,
  );
}

/**
 * If two members start a chain concurrently, one member abandons its chain, which then contains
 * only a single full snapshot.
 */
function isOvertakenStub(
  chain: UsableChain,
  chains: readonly UsableChain[],
  timeMs: number,
): boolean {
  return (
    chain.segments.length === 0 &&
    resetAfter(chain, chains) === undefined &&
    chains.some(
      (other) =>
        clusterOf(other) === clusterOf(chain) &&
        other.segments.length > 0 &&
        other.fulls[0].timeMs <= timeMs &&
        other.end.timeMs > chain.end.timeMs &&
        other.end.revision >= chain.end.revision,
    )
  );
}

function listOf(chains: readonly UsableChain[]): string {
  const describe = (point: Point) => `${describePoint(point)} at ${iso(point.timeMs)}`;
  return chains
    .map((chain) => `\n  ${chain.name}: from ${describe(chain.fulls[0])} to ${describe(chain.end)}`)
    .join("");
}

/** Returns the last time mark that is not after `timeMs`. */
async function pointAt(archive: Archive, chain: UsableChain, timeMs: number): Promise<Point> {
  const full = chain.fulls.findLast((candidate) => candidate.timeMs <= timeMs)!;
  const gap = gapsOf(chain).find(({ last }) => last > full.index);
  const segments = chain.segments.filter(
    ({ first, last }) => last > full.index && first < (gap?.first ?? Number.POSITIVE_INFINITY),
  );
  let point: Point = full;
  if (point.timeMs === timeMs) return point;
  for await (const header of readAhead(segments, ({ name }) => archive.header(name))) {
    if (header instanceof ObjectError) throw unreachable(header.message, point);
    for (const [index, revision, markMs] of header.marks) {
      if (index <= point.index) continue;
      if (markMs > timeMs) return point;
      point = { index, revision, timeMs: markMs };
    }
  }
  if (gap === undefined || point.timeMs === timeMs) return point;
  throw unreachable(`${gapName(chain, gap)} is missing or has expired`, point);
}
