/**
 * Merges two edits of a value: JSON and YAML by their parsed values, and other text by lines. The
 * parsers are large, so import this module on first use.
 */

import {
  canonical,
  json,
  type Path,
  type Syntax,
  type Tree,
  yaml,
  yamlComments,
} from "./documents.ts";
import { detectFormat, isBinary } from "./formats.ts";
import { mergeText } from "./merge-text.ts";

export type MergeResult = { readonly text: string } | { readonly reason: string };

const MAX_NAMED_FIELDS = 10;
/** Each field that is copied into JSON parses the value again. */
const MAX_COPIED_CHARACTERS = 200 << 20;

export function merge(key: string, base: string, mine: string, theirs: string): MergeResult {
  if ([base, mine, theirs].some(isBinary)) return { reason: "the value is binary" };
  const detected = detectFormat(key, base);
  const format = detected === "text" && [base, mine, theirs].every(isBlockYaml) ? "yaml" : detected;
  const syntax = format === "json" ? json : yaml;
  const original = format === "text" ? null : syntax.parse(base);
  const byLines = mergeText(base, mine, theirs);
  if (original === null) {
    if (format === "json") return { reason: "the value has a duplicate field" };
    return byLines === null
      ? { reason: "both edits change the same or adjacent lines" }
      : { text: byLines };
  }
  const [myTree, theirTree] = [syntax.parse(mine), syntax.parse(theirs)];
  if (myTree === null || theirTree === null) {
    const owner = myTree === null ? "your edit" : "the stored value";
    return { reason: `${owner} is not valid ${format.toUpperCase()}, or has a duplicate field` };
  }
  const changes: Changes = { mine: [], conflicts: [] };
  const expected = canonical(
    mergeTrees([], { base: original, mine: myTree, theirs: theirTree }, changes),
  );
  if (changes.conflicts.length > 0)
    return { reason: `both edits change ${namesOf(changes.conflicts, syntax)}` };
  const isRight = (text: string | null): text is string =>
    text !== null && canonical(syntax.parse(text) ?? undefined) === expected;
  // The merge by lines also keeps the comments and the layout that the user has changed.
  if (isRight(byLines)) return { text: byLines };
  const text = copied(syntax, mine, theirs, changes.mine);
  if (!isRight(text))
    return { reason: "your edit cannot be applied without changing other fields" };
  const lost = syntax === yaml ? lostComment(base, mine, theirs, text) : undefined;
  return lost === undefined ? { text } : { reason: `the comment "${lost}" would be lost` };
}

/** Finds the YAML that `detectFormat` misses, such as a list of objects or quoted keys. */
const isBlockYaml = (text: string): boolean =>
  !/^\s*[[{]/.test(text) && /:\s/.test(text) && yaml.parse(text) !== null;

/** Returns a comment that one side has added, and that the merged text lacks. */
function lostComment(base: string, mine: string, theirs: string, merged: string) {
  const edited = yamlComments(mine).union(yamlComments(theirs));
  const [lost] = edited.difference(yamlComments(base)).difference(yamlComments(merged));
  return lost;
}

interface Changes {
  /** The fields that only the user has changed. */
  readonly mine: Path[];
  readonly conflicts: Path[];
}

/** Returns the merged value, or undefined if the field is deleted. */
function mergeTrees(
  path: Path,
  { base, mine, theirs }: Record<"base" | "mine" | "theirs", Tree | undefined>,
  changes: Changes,
): Tree | undefined {
  if (typeof base === "object" && typeof mine === "object" && typeof theirs === "object") {
    const merged = new Map<string, Tree>();
    for (const name of new Set([...theirs.keys(), ...mine.keys(), ...base.keys()])) {
      const field = { base: base.get(name), mine: mine.get(name), theirs: theirs.get(name) };
      const value = mergeTrees([...path, name], field, changes);
      if (value !== undefined) merged.set(name, value);
    }
    return merged;
  }
  if ([base, theirs].some((other) => canonical(other) === canonical(mine))) return theirs;
  (canonical(theirs) === canonical(base) ? changes.mine : changes.conflicts).push(path);
  return mine;
}

/** Returns null if the library cannot make the change, as for a field behind a YAML alias. */
function copied(
  syntax: Syntax,
  source: string,
  target: string,
  paths: readonly Path[],
): string | null {
  if (paths.length * target.length > MAX_COPIED_CHARACTERS) return null;
  try {
    return syntax.copyFields(source, target, paths);
  } catch {
    return null;
  }
}

function namesOf(paths: readonly Path[], syntax: Syntax): string {
  const names = paths.map((path) =>
    syntax === yaml
      ? path.slice(1).join(".") || `document ${path[0]}`
      : path.join(".") || "the whole value",
  );
  const unnamed = names.length - MAX_NAMED_FIELDS;
  return names.slice(0, MAX_NAMED_FIELDS).join(", ") + (unnamed > 0 ? ` and ${unnamed} more` : "");
}
