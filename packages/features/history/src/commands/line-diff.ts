/** Compares two values line by line. */

import { isUtf8 } from "node:buffer";

const CONTEXT_LINES = 2;
/** Bounds the time and memory of a comparison. Beyond it, all differing lines count as replaced. */
const MAX_CELLS = 4_000_000;

/** Returns lines that start with `-`, `+` or a space, and `...` in place of unchanged lines. */
export function diffLines(before: Uint8Array | null, after: Uint8Array | null): string[] {
  if (before !== null && after !== null && Buffer.compare(before, after) === 0)
    return ["(the value is unchanged)"];
  if ([before, after].some((value) => value !== null && !isUtf8(value)))
    return ["(the value is binary)"];
  const [a, b] = [before, after].map((value) =>
    value === null ? [] : Buffer.from(value).toString().split("\n"),
  ) as [string[], string[]];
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
  for (let [i, j] = [0, 0]; i < a.length || j < b.length; ) {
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
