/**
 * Finds the periods that the writers' clocks passed more than once. Only outside them does the index
 * in an unreadable object's name show whether that object can contain a time.
 */

import { ObjectError } from "../errors.ts";
import type { Point } from "../format/metadata.ts";
import { CLOCK_TOLERANCE_MS, MAX_CLOCK_DIFFERENCE_MS } from "../limits.ts";
import { type Archive, readAhead } from "./archive.ts";
import { type Chain, compareAge, type SegmentFile } from "./chains.ts";

export const goesBack = (points: readonly Point[]): boolean =>
  points.some(({ timeMs }, i) => timeMs < (points[i - 1]?.timeMs ?? timeMs) - CLOCK_TOLERANCE_MS);

/** Whether one member still saw `earlier` as the newest state well after another recorded `later`. */
export const contradicts = (earlier: Point, later: Point): boolean =>
  earlier.clockEpoch !== 0 && earlier.timeMs - later.timeMs > MAX_CLOCK_DIFFERENCE_MS;

/**
 * Whether the recorded times go back into or across a period, in one chain or between two.
 * @param chains - parts or copies of one log.
 */
export async function isPeriodRepeated(
  archive: Archive,
  chains: readonly Chain[],
  fromMs: number,
  toMs: number,
): Promise<boolean> {
  const repeats = (points: readonly Point[], isJump: (a: Point, b: Point) => boolean) =>
    points.slice(1).some((next, i) => {
      const point = points[i]!;
      return isJump(point, next) && next.timeMs <= toMs && fromMs <= point.timeMs;
    });
  const timelines: Point[][] = [];
  for (const chain of chains) timelines.push(await pointsOf(archive, chain));
  const merged = timelines.flat().sort((a, b) => a.index - b.index || a.timeMs - b.timeMs);
  return (
    timelines.some((points) => repeats(points, (a, b) => goesBack([a, b]))) ||
    repeats(
      merged.filter(({ clockEpoch }) => clockEpoch !== 0),
      contradicts,
    )
  );
}

/** Returns the chain's readable times in index order. */
async function pointsOf(archive: Archive, { fulls, segments, heartbeat }: Chain): Promise<Point[]> {
  // No clock jump lies between two snapshots of one epoch, which saves most reads.
  const mayJump = ({ first, last }: SegmentFile): boolean => {
    const epoch = fulls.findLast(({ index }) => index < first)?.clockEpoch;
    return !epoch || epoch !== fulls.find(({ index }) => index >= last)?.clockEpoch;
  };
  const marks: Point[] = fulls.slice(0, 1).map(({ chainStart }) => chainStart);
  for await (const header of readAhead(segments.filter(mayJump), ({ name }) =>
    archive.header(name),
  )) {
    if (header instanceof ObjectError) continue;
    for (const [index, revision, timeMs, clockEpoch] of header.marks)
      if (index > (marks.at(-1)?.index ?? 0)) marks.push({ index, revision, timeMs, clockEpoch });
  }
  const states = [...fulls, ...(heartbeat === null ? [] : [heartbeat])].sort(compareAge);
  return [...marks, ...states].sort((a, b) => a.index - b.index);
}
