/** Merges two edits of a value line by line, or field by field if it is one line of JSON. */

import { diffArrays } from "diff";
import { detectFormat, isBinary, jsonError } from "./formats.ts";
import { MAX_EDITS } from "./line-diff.ts";

/** Replaces the lines of the base from `from` (inclusive) to `to` (exclusive). */
interface Edit {
  readonly from: number;
  readonly to: number;
  readonly lines: string[];
}

/**
 * Three-way merge: applies the edits of both sides at their positions in `base`. A patch could
 * instead apply to equal lines in another section. Returns null if edits of the two sides touch.
 */
export function merge(base: string, mine: string, theirs: string): string | null {
  if ([base, mine, theirs].some(isBinary)) return null;
  const texts = [base, mine, theirs];
  if (base.trim().includes("\n") || texts.some((text) => detectFormat("", text) !== "json"))
    return mergeVersions(texts.map((text) => text.match(/[^\n]*\n|[^\n]+/g) ?? []));
  const merged = mergeVersions(texts.map(jsonParts));
  if (merged === null || jsonError(merged) !== null) return null;
  // Both sides may have added a field with the same name. Parsing drops one of them.
  const hasDuplicate =
    jsonParts(JSON.stringify(JSON.parse(merged))).length !== jsonParts(merged).length;
  return hasDuplicate ? null : merged;
}

/** Splits JSON into brackets, commas, and the fields and elements between them. No character is lost. */
function jsonParts(json: string): string[] {
  return json.match(/\s*[{}[\],]\s*|(?:"[^"\\]*(?:\\.[^"\\]*)*"|[^{}[\],"]+)+/g) ?? [];
}

function mergeVersions(versions: string[][]): string | null {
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
  if (myEdits.some((a) => theirEdits.some((b) => a.from <= b.to && b.from <= a.to))) return null;
  const parts: string[][] = [];
  let position = 0;
  for (const { from, to, lines } of [...myEdits, ...theirEdits].sort((a, b) => a.from - b.from)) {
    parts.push(base.slice(position, from), lines);
    position = to;
  }
  return [...parts, base.slice(position)].flat();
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
