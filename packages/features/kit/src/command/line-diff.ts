/** Compares two values line by line. JSON is indented first. */

import { isUtf8 } from "node:buffer";
import { indentJson } from "@kvorum/key-formats/indent-json";
import { diffArrays } from "diff";

const CONTEXT_LINES = 2;
/** Bounds the time of a comparison. Beyond it, all lines count as replaced. */
const MAX_EDITS = 2000;

/** Returns lines that start with `-`, `+` or a space, and `...` in place of unchanged lines. */
export function diffLines(before: Uint8Array | null, after: Uint8Array | null): string[] {
  if (before !== null && after !== null && Buffer.compare(before, after) === 0)
    return ["(the value is unchanged)"];
  if ([before, after].some((value) => value !== null && !isUtf8(value)))
    return ["(the value is binary)"];
  const raw = [before, after].map((value) =>
    value === null ? null : Buffer.from(value).toString(),
  );
  const pretty = raw.map((text) => (text === null ? null : indented(text)));
  // A value that is not JSON, or a change of only the white space, is shown as it is stored.
  const texts = pretty.includes(undefined) || pretty[0] === pretty[1] ? raw : pretty;
  const [a, b] = texts.map((text) => text?.split("\n") ?? []) as [string[], string[]];
  const parts = diffArrays(a, b, { maxEditLength: MAX_EDITS }) ?? [
    { value: a, added: false, removed: true },
    { value: b, added: true, removed: false },
  ];
  const lines = parts.flatMap(({ value, added, removed }) =>
    value.map((line) => ((added && "+") || (removed && "-") || " ") + line),
  );
  const isShown = lines.map((_, i) =>
    lines
      .slice(Math.max(0, i - CONTEXT_LINES), i + CONTEXT_LINES + 1)
      .some((one) => one[0] !== " "),
  );
  return lines.flatMap((line, i) => (isShown[i] ? line : isShown[i - 1] === false ? [] : "..."));
}

/** Returns undefined unless `text` is JSON. */
function indented(text: string): string | undefined {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  return indentJson(text);
}
