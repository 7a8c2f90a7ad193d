/**
 * Finds the state of a chain at a wall-clock time. The recorded times need not ascend, because the
 * writer's clock may have been wrong, so the same time can occur at several positions.
 */

import { BackupError, ObjectError } from "../errors.ts";
import { describePoint, type Point } from "../format/metadata.ts";
import { CLOCK_TOLERANCE_MS } from "../limits.ts";
import { type Archive, readAhead } from "./archive.ts";
import { gapName, gapsOf, lastConfirmed, type UsableChain, unreachable } from "./chains.ts";

interface Moment extends Point {
  /** Why the log that follows this moment cannot be read. */
  gap?: string;
}

/** The last moment that is not after the wanted time, and the moment that follows it. */
interface Candidate {
  readonly moment: Moment;
  readonly next: Moment | undefined;
  /** Whether the archive shows that `moment` was still the newest state at the wanted time. */
  readonly isCertain: boolean;
}

export const iso = (timeMs: number): string => new Date(timeMs).toISOString();
export const describeMoment = (point: Point): string =>
  `${describePoint(point)} at ${iso(point.timeMs)}`;

/**
 * Returns the state at `timeMs`, with a warning if the archive cannot show that it is that state.
 * @throws BackupError if the time is in a gap, or occurs at several positions.
 */
export async function pointAt(
  archive: Archive,
  chain: UsableChain,
  timeMs: number,
): Promise<{ point: Point; warning: string | null }> {
  const candidates = await findCandidates(archive, chain, timeMs);
  const certain = candidates.filter(({ isCertain }) => isCertain);
  const listOf = (list: readonly Candidate[]) =>
    list.map(({ moment }) => `\n  ${describeMoment(moment)}`).join("");
  if (candidates.length === 0) {
    throw new BackupError(`chain ${chain.name} does not contain time ${iso(timeMs)}`);
  }
  if (candidates.length > 1) {
    const cause = `the writer's clock passed ${iso(timeMs)} more than once`;
    if (certain.length !== 1) {
      throw new BackupError(`${cause}; select a state with --index${listOf(candidates)}`);
    }
    const others = listOf(candidates.filter(({ isCertain }) => !isCertain));
    return { point: certain[0]!.moment, warning: `${cause}. It could also be${others}` };
  }
  const { moment, next, isCertain } = candidates[0]!;
  if (isCertain) return { point: moment, warning: null };
  if (moment.gap !== undefined) throw unreachable(moment.gap, moment);
  const reason =
    next === undefined
      ? `it ends at ${iso(moment.timeMs)}, and any later writes are missing`
      : `its writer was interrupted or behind the cluster, or its clock jumped, between ${describeMoment(moment)} and ${describeMoment(next)}`;
  return {
    point: moment,
    warning: `the archive cannot show the state at ${iso(timeMs)}: ${reason}`,
  };
}

/** Reads as few segment headers as the times of the full snapshots allow. */
async function findCandidates(archive: Archive, chain: UsableChain, timeMs: number) {
  const search = async (first: number, last: number) =>
    candidatesOf(await momentsOf(archive, chain, Math.max(0, first), last), timeMs);
  const times = [...chain.fulls, lastConfirmed(chain)].map((point) => point.timeMs);
  if (times.some((time, i) => time < (times[i - 1] ?? time) - CLOCK_TOLERANCE_MS)) {
    return search(0, chain.fulls.length);
  }
  const at = Math.max(
    0,
    chain.fulls.findLastIndex((full) => full.timeMs <= timeMs),
  );
  const near = await search(at, at);
  return near.length === 1 && near[0]!.isCertain ? near : search(at - 1, at + 1);
}

function candidatesOf(moments: readonly Moment[], timeMs: number): Candidate[] {
  return moments.flatMap((moment, i) => {
    const next = moments[i + 1];
    if (moment.timeMs > timeMs || (next !== undefined && next.timeMs <= timeMs)) return [];
    const isObserved = moment.gap === undefined && next !== undefined && isContinuous(moment, next);
    return [
      {
        moment,
        next,
        isCertain: moment.clockEpoch !== 0 && (isObserved || moment.timeMs === timeMs),
      },
    ];
  });
}

/** Whether one writer observed the whole period between two moments, with a steady clock. */
function isContinuous(a: Point, b: Point): boolean {
  // Earlier releases did not record epochs.
  if (a.clockEpoch === undefined && b.clockEpoch === undefined) return true;
  return a.clockEpoch === b.clockEpoch || b.timeMs - a.timeMs <= CLOCK_TOLERANCE_MS;
}

/**
 * Returns the moments in index order, from the full snapshot at position `first` to the one after
 * position `last`, or to the end of the chain.
 */
async function momentsOf(archive: Archive, chain: UsableChain, first: number, last: number) {
  const moments: Moment[] = [];
  const add = ({ index, revision, timeMs, clockEpoch }: Point): void => {
    const previousMs = moments.at(-1)?.timeMs ?? timeMs;
    // The clocks of two members never agree exactly.
    const isSkew = timeMs < previousMs && previousMs - timeMs <= CLOCK_TOLERANCE_MS;
    moments.push({ index, revision, timeMs: isSkew ? previousMs : timeMs, clockEpoch });
  };
  const gaps = gapsOf(chain);
  /** The first mark past the snapshot that ends the range. */
  let following: Point | undefined;
  for (const [offset, full] of chain.fulls.slice(first, last + 1).entries()) {
    // The marks are more reliable than the time of a snapshot, which another member may have taken.
    if (offset === 0 || moments.at(-1)!.gap !== undefined) add(full);
    const limit = chain.fulls[first + offset + 1]?.index ?? chain.end.index;
    const gap = gaps.find((candidate) => candidate.last > full.index && candidate.first <= limit);
    let problem = gap && `${gapName(chain, gap)} is missing or has expired`;
    const segments = chain.segments.filter(
      (segment) =>
        segment.last > full.index && segment.first <= Math.min(limit, gap?.first ?? limit),
    );
    following = undefined;
    for await (const header of readAhead(segments, ({ name }) => archive.header(name))) {
      if (header instanceof ObjectError) {
        problem = header.message;
        break;
      }
      for (const [index, revision, timeMs, clockEpoch] of header.marks) {
        const mark = { index, revision, timeMs, clockEpoch };
        if (index > limit) following ??= mark;
        else if (index > moments.at(-1)!.index) add(mark);
      }
    }
    if (problem !== undefined) moments.at(-1)!.gap = problem;
  }
  const newest = moments.at(-1)!;
  const closing =
    chain.fulls[last + 1] ?? (newest.gap === undefined ? lastConfirmed(chain) : newest);
  // A snapshot can be much later than its last entry, so only a mark shows that the period was observed.
  if (closing.index > newest.index)
    add({ ...closing, clockEpoch: (following ?? closing).clockEpoch });
  else if (closing.timeMs > newest.timeMs) add(closing);
  return moments;
}
