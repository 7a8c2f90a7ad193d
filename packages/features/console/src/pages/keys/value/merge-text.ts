/** Merges two edits of a value line by line. */

import { diffArrays } from "diff";
import { MAX_EDITS } from "./line-diff.ts";

/** Replaces the lines of the base from `from` (inclusive) to `to` (exclusive). */
interface Edit {
  readonly from: number;
  readonly to: number;
  readonly lines: string[];
}

/**
 * Three-way merge: applies the edits of both sides at their positions in `base`. A patch could
 * instead apply to equal lines in another section. Returns null if edits of the two sides touch, or
 * if a side has moved a line.
 */
export function mergeText(base: string, mine: string, theirs: string): string | null {
  const versions = [base, mine, theirs].map((text) => text.match(/[^\n]*\n|[^\n]+/g) ?? []);
  // Among repeated lines, an edit has several possible positions. A comparison from the start finds
  // the last one, and a comparison from the end finds the first. Both must have the same result.
  const forward = mergeLines(versions)?.join("");
  const backward = mergeLines(versions.map((lines) => lines.toReversed()))
    ?.reverse()
    .join("");
  return forward === backward ? (forward ?? null) : null;
}

function mergeLines([base = [], mine = [], theirs = []]: string[][]): string[] | null {
  const [myEdits, theirEdits] = [editsOf(base, mine), editsOf(base, theirs)];
  if (!myEdits || !theirEdits) return null;
  if (
    myEdits.length > 0 &&
    theirEdits.length > 0 &&
    [myEdits, theirEdits].some((edits) => movesLine(base, edits))
  )
    return null;
  if (myEdits.some((a) => theirEdits.some((b) => a.from <= b.to && b.from <= a.to))) return null;
  const parts: string[][] = [];
  let position = 0;
  for (const { from, to, lines } of [...myEdits, ...theirEdits].sort((a, b) => a.from - b.from)) {
    parts.push(base.slice(position, from), lines);
    position = to;
  }
  return [...parts, base.slice(position)].flat();
}

/** Sections that swap places look like an exchange of their headings, which would move the other side's edit. */
function movesLine(base: string[], edits: Edit[]): boolean {
  const added = new Set(edits.flatMap(({ lines }) => lines));
  const copies = Map.groupBy(base, (line) => line);
  return edits.some(({ from, to }) =>
    base.slice(from, to).some((line) => added.has(line) && copies.get(line)!.length === 1),
  );
}

/** Returns undefined if there are too many edits. */
function editsOf(base: string[], changed: string[]): Edit[] | undefined {
  let to = 0;
  return diffArrays(base, changed, { maxEditLength: MAX_EDITS })?.flatMap((part) => {
    const from = to;
    if (!part.added) to += part.value.length;
    return part.added || part.removed ? { from, to, lines: part.added ? part.value : [] } : [];
  });
}
