/** Compares two values line by line. JSON is indented first. */

import { isUtf8 } from "node:buffer";

const CONTEXT_LINES = 2;
/** Keeps the output for deeply nested JSON linear in its size. */
const MAX_INDENT = 16;
/** Bounds the time and memory of a comparison. Beyond it, all differing lines count as replaced. */
const MAX_CELLS = 4_000_000;

/** Returns lines that start with `-`, `+` or a space, and `...` in place of unchanged lines. */
export function diffLines(before: Uint8Array | null, after: Uint8Array | null): string[] {
  if (before !== null && after !== null && Buffer.compare(before, after) === 0)
    return ["(the value is unchanged)"];
  if ([before, after].some((value) => value !== null && !isUtf8(value)))
    return ["(the value is binary)"];
  const raw = [before, after].map((value) =>
    value === null ? null : Buffer.from(value).toString(),
  );
  const pretty = raw.map((text) => (text === null ? null : indentJson(text)));
  // A value that is not JSON, or a change of only the white space, is shown as it is stored.
  const texts = pretty.includes(undefined) || pretty[0] === pretty[1] ? raw : pretty;
  const [a, b] = texts.map((text) => text?.split("\n") ?? []) as [string[], string[]];
  const shortest = Math.min(a.length, b.length);
  let [head, tail] = [0, 0];
  while (head < shortest && a[head] === b[head]) head++;
  while (head + tail < shortest && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  const lines = [
    ...a.slice(0, head).map((line) => ` ${line}`),
    ...edits(a.slice(head, a.length - tail), b.slice(head, b.length - tail)),
    ...a.slice(a.length - tail).map((line) => ` ${line}`),
  ];
  const isShown = lines.map((_, i) =>
    lines
      .slice(Math.max(0, i - CONTEXT_LINES), i + CONTEXT_LINES + 1)
      .some((one) => one[0] !== " "),
  );
  return lines.flatMap((line, i) => (isShown[i] ? line : isShown[i - 1] === false ? [] : "..."));
}

/**
 * Returns undefined unless `text` is JSON. Only white space changes, because a round trip through
 * `JSON.parse` would round numbers, reorder properties and drop duplicates.
 */
function indentJson(text: string): string | undefined {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  let depth = 0;
  const newline = () => `\n${"  ".repeat(Math.min(depth, MAX_INDENT))}`;
  return text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token[0] === '"') return token;
    if (token === "{" || token === "[") depth++;
    if (token === "}" || token === "]") {
      depth--;
      return newline() + token;
    }
    if (token === "{" || token === "[" || token === ",") return token + newline();
    return token === ":" ? ": " : token.replace(/\s/g, "");
  });
}

/** Keeps a longest common subsequence, and removes and adds the other lines. */
function edits(a: readonly string[], b: readonly string[]): string[] {
  const width = b.length + 1;
  if ((a.length + 1) * width > MAX_CELLS)
    return [...a.map((line) => `-${line}`), ...b.map((line) => `+${line}`)];
  const lengths = new Uint16Array((a.length + 1) * width);
  const common = (i: number, j: number): number => lengths[i * width + j]!;
  for (let i = a.length - 1; i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      lengths[i * width + j] =
        a[i] === b[j] ? common(i + 1, j + 1) + 1 : Math.max(common(i + 1, j), common(i, j + 1));
    }
  }
  const lines: string[] = [];
  for (let [i, j] = [0, 0]; i < a.length || j < b.length;) {
    if (a[i] === b[j]) {
      lines.push(` ${a[i++]}`);
      j++;
    } else if (j === b.length || (i < a.length && common(i + 1, j) >= common(i, j + 1))) {
      lines.push(`-${a[i++]}`);
    } else {
      lines.push(`+${b[j++]}`);
    }
  }
  return lines;
}
