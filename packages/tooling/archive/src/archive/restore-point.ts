/**
 * Selects the position that a restore reproduces, and the chains from which it may be replayed. Hosts
 * restore separately, so an object that only some of them can read must not change the position.
 */

import { BackupError } from "../errors.ts";
import { chainStartMs } from "../format/names.ts";
import { CLOCK_TOLERANCE_MS } from "../limits.ts";
import type { Archive } from "./archive.ts";
import {
  byReach,
  type Chain,
  clusterOf,
  compareAge,
  isEndKnown,
  isSameCluster,
  isUsable,
  lastConfirmed,
  mayShareLog,
  problemsOf,
  relatedChains,
  type Stop,
  type Unreadable,
  type UsableChain,
  unreachable,
} from "./chains.ts";
import { Copies } from "./copies.ts";
import { atJunction, matchingChains, type Target } from "./matching.ts";
import { selectReading } from "./time-selection.ts";
import { describeMoment, iso } from "./timeline.ts";

export type { Target };

/** How many problems of each chain an error message shows. */
const LISTED_PROBLEMS = 5;

export interface RestorePoint {
  /** The chain that a replay tries first. */
  readonly chain: UsableChain;
  readonly stop: Stop;
  /** `revision` and `timeMs` are null unless the archive's metadata records them. */
  readonly revision: number | null;
  readonly timeMs: number | null;
  /** Why the state may differ from the one at the requested time. */
  readonly warning: string | null;
  /** Returns the other chains that provably hold the same history. They may end before `stop`. */
  findCopies(): Promise<UsableChain[]>;
  /** What this host is denied in chains that may hold the same history. `findCopies` can add to it. */
  readonly denials: readonly Denial[];
}

type Denial = Pick<Unreadable, "first" | "last"> & { readonly error: BackupError };

/**
 * @param chainName - the only chain to use, or empty to select the only history that matches.
 * @throws BackupError
 */
export async function findRestorePoint(
  archive: Archive,
  all: readonly Chain[],
  target: Target,
  chainName: string,
): Promise<RestorePoint> {
  const chains = chainName === "" ? all : [namedChain(all, chainName)];
  const usable = chains.filter(isUsable);
  if (usable.length === 0) {
    const problem = chains.flatMap(({ problems }) => problems)[0];
    const reason = problem === undefined ? "" : `: ${problem.message}`;
    throw new BackupError(`${archive.destination.url} contains no complete backup${reason}`);
  }
  const matching = matchingChains(usable, target);
  if (matching.length === 0) {
    const [denied] = chains.flatMap(({ unreadable }) => unreadable);
    const subject =
      denied === undefined ? "the archive" : `${denied.error.message}; the rest of the archive`;
    throw new BackupError(`${subject} does not contain ${describeTarget(target)}${listOf(usable)}`);
  }
  const search = { archive, chains, matching, target, isNamed: chainName !== "" };
  let point: RestorePoint;
  if (target.kind === "latest") point = await findLatest(search);
  else if (target.kind === "time") point = await findTime(search, target.value);
  else point = await findPosition(search, { kind: target.kind, value: target.value });
  rejectHiddenHistory(search, point.chain);
  return point;
}

/** Returns a position of `chain`. A replay may fall back to the copies among `chains`. */
export function pointIn(
  archive: Archive,
  chains: readonly Chain[],
  chain: UsableChain,
  stop: Stop,
  copies = new Copies(archive, stop),
): RestorePoint {
  const denials = relatedChains(chain, chains).flatMap(denialsOf);
  async function findCopies() {
    await copies.add(chain);
    const found: UsableChain[] = [];
    for (const other of chains.filter(isUsable).sort(byReach)) {
      if (other === chain) continue;
      const proof = await copies.add(other);
      if (proof === "same") found.push(other);
      else if (proof instanceof BackupError)
        denials.push({ error: proof, first: other.fulls[0].index, last: other.lastIndex });
    }
    return found;
  }
  return { chain, stop, revision: null, timeMs: null, warning: null, findCopies, denials };
}

/** A snapshot matters as far as its log reaches, because the later snapshots may be corrupt. */
function denialsOf({ unreadable, segments }: Chain): Denial[] {
  const logEnd = (index: number): number =>
    segments.reduce(
      (end, { first, last }) => (first <= end + 1 ? Math.max(end, last) : end),
      index,
    );
  return unreadable
    .filter(({ kind }) => kind !== "heartbeat")
    .map((one) => (one.kind === "manifest" ? { ...one, last: logEnd(one.first) } : one));
}

interface Search {
  readonly archive: Archive;
  readonly chains: readonly Chain[];
  /** Not empty. */
  readonly matching: readonly UsableChain[];
  readonly target: Target;
  /** Whether the user has selected the only chain. */
  readonly isNamed: boolean;
}

const preferred = (chains: readonly UsableChain[]): UsableChain =>
  chains.toSorted(
    (a, b) =>
      b.lastIndex - a.lastIndex || problemsOf(a).length - problemsOf(b).length || byReach(a, b),
  )[0]!;

async function findPosition(search: Search, stop: Stop): Promise<RestorePoint> {
  const { archive, chains, matching } = search;
  const joined = atJunction(matching);
  if (joined !== undefined) {
    const point = pointIn(archive, chains, joined, stop);
    // Hosts can prefer different sides of the junction, so each must also try the other side.
    const other = matching.filter((chain) => chain !== joined);
    return {
      ...point,
      findCopies: async () => [...new Set([...other, ...(await point.findCopies())])],
    };
  }
  return pointIn(archive, chains, preferred(matching), stop, await proveCopies(search, stop));
}

async function findLatest(search: Search): Promise<RestorePoint> {
  const { archive, chains, matching } = search;
  let chain = preferred(matching);
  const copies = await proveCopies(search, { kind: "index", value: Infinity });
  // A chain whose last objects are unavailable looks older than it is.
  for (const other of chains.toSorted(byReach)) {
    if (other.lastIndex <= chain.lastIndex || !mayShareLog(other, chain)) continue;
    const proof = await copies.add(other);
    const denied = other.unreadable.find(({ last }) => last === other.lastIndex)?.error ?? proof;
    if (proof === "same" && isUsable(other)) chain = other;
    else if (proof === "same") throw olderChainError(noFull(other), chain);
    else if (denied instanceof BackupError)
      throw olderChainError(`chain ${other.name} may be newer, but ${denied.message}`, chain);
  }
  await rejectNewerFragment(search, chain, copies);
  const { index: value, revision, timeMs } = chain.end;
  return { ...pointIn(archive, chains, chain, { kind: "index", value }, copies), revision, timeMs };
}

async function findTime(search: Search, timeMs: number): Promise<RestorePoint> {
  const { archive, chains, matching } = search;
  const { chain, point, warning, error } = await selectReading(
    archive,
    chains,
    matching,
    timeMs,
    search.isNamed,
  );
  const stop = { kind: "index", value: point.index } as const;
  const copies = await proveCopies(search, stop);
  if (error !== null) throw error;
  const confirmed = lastConfirmed(chain);
  if (matching.includes(chain) && point.index === confirmed.index && timeMs > confirmed.timeMs) {
    await rejectNewerFragment(search, chain, copies);
    const next = chains
      .filter(isUsable)
      .find(
        (other) =>
          other !== chain &&
          isSameCluster(clusterOf(other), clusterOf(chain)) &&
          other.fulls[0].timeMs > timeMs,
      )?.fulls[0];
    if (next !== undefined && next.index > point.index && next.revision > point.revision) {
      const gap = `the archive has a gap from ${iso(confirmed.timeMs)} to ${iso(next.timeMs)}`;
      throw unreachable(gap, point, chain.name);
    }
  }
  return {
    ...pointIn(archive, chains, chain, stop, copies),
    revision: point.revision,
    timeMs: point.timeMs,
    warning,
  };
}

/** @throws BackupError unless the matching chains are copies of one history. */
async function proveCopies({ archive, matching, target }: Search, stop: Stop): Promise<Copies> {
  const copies = new Copies(archive, stop);
  const proof = await copies.add(...matching);
  if (proof === "same") return copies;
  const reason = proof instanceof BackupError ? `\nThey cannot be compared: ${proof.message}` : "";
  const flags = matching.map(({ name }) => `\n  --chain ${name}`);
  throw new BackupError(
    `${matching.length} chains match ${describeTarget(target)}; select one with --chain${listOf(matching)}${reason}\nAdd one of these flags:${flags.join("")}`,
  );
}

function describeTarget(target: Target): string {
  if (target.kind === "latest") return "the latest state";
  return `${target.kind} ${target.kind === "time" ? iso(target.value) : target.value}`;
}

/** Prevents a silent restore of old data if the newest chain has lost its full snapshots. */
async function rejectNewerFragment(
  { chains, matching }: Search,
  chain: UsableChain,
  copies: Copies,
): Promise<void> {
  // Hosts can prefer different copies, and the clock of one copy may be wrong.
  const ends = [chain, ...matching.filter((one) => one.lastIndex === chain.lastIndex)].map(
    lastConfirmed,
  );
  for (const other of chains) {
    if (other.fulls.length > 0) continue;
    const isNewer = ends.every((confirmed) =>
      other.end === null
        ? other.problems.length > 0 &&
          chainStartMs(other.name) > confirmed.timeMs - CLOCK_TOLERANCE_MS
        : compareAge(other.end, confirmed) > 0,
    );
    if (!isNewer) continue;
    if (other.lastIndex > chain.lastIndex || (await copies.add(other)) !== "same")
      throw olderChainError(noFull(other), chain);
  }
}

const olderChainError = (reason: string, { name, lastIndex }: UsableChain) =>
  new BackupError(
    `${reason}; to restore the older chain, which ends at index ${lastIndex}, use --chain ${name}`,
  );

/**
 * Unreadable metadata can keep a chain from matching. After a reset, that must not silently select
 * the other history, such as that of a cluster which was emptied by accident.
 */
function rejectHiddenHistory({ chains, matching, target }: Search, chain: UsableChain): void {
  const wasAhead = (one: Chain, of: Chain) => of.fulls[0]?.chainsAhead?.includes(one.name);
  for (const other of chains) {
    if (matching.some((one) => one === other)) continue;
    const isReset =
      wasAhead(other, chain) ||
      wasAhead(chain, other) ||
      (chainStartMs(other.name) > chain.end.timeMs &&
        (other.unreadable[0]?.first ?? Infinity) < chain.lastIndex);
    const denied = other.unreadable.find(({ kind, first, last }) => {
      if (kind === "heartbeat") return false;
      if (target.kind === "index") return first <= target.value && target.value <= last;
      if (target.kind === "time" && chainStartMs(other.name) > target.value) return false;
      if (!isUsable(other)) return true;
      if (target.kind !== "revision") return false;
      return target.value < other.fulls[0].revision
        ? first < other.fulls[0].index
        : !isEndKnown(other);
    });
    if (!isReset || denied === undefined) continue;
    throw new BackupError(
      `chain ${other.name} has another history that may contain ${describeTarget(target)}, but ${denied.error.message}; to ignore it, use --chain ${chain.name}`,
    );
  }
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
