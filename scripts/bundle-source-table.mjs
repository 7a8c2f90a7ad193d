// Converts the source map of a bundle to the compact table that bundle-source-map.cjs reads. A member
// resolves the caller of every log line, so it cannot afford to parse a standard source map.

import { SourceMap } from "node:module";

/** Matches the tokens whose positions V8 can report for a stack frame. */
const TOKEN = /[\w$#]+|[([]/g;

/**
 * @param options.offset - the number of characters that precede `code` in the bundle file
 * @param options.nameOf - returns the name to display for a source of `map`
 */
export function sourceTable({ code, map, offset, nameOf }) {
  const sourceMap = new SourceMap(JSON.parse(map));
  const numbers = new Map();
  const words = [0, 0];
  let lineStart = offset;
  for (const [line, text] of code.split("\n").entries()) {
    for (const { index } of text.matchAll(TOKEN)) {
      const { originalSource, originalLine } = sourceMap.findEntry(line, index);
      if (originalSource === undefined) continue;
      if (!numbers.has(originalSource)) numbers.set(originalSource, numbers.size + 1);
      const location = numbers.get(originalSource) | ((originalLine + 1) << 16);
      if (location !== words.at(-1)) words.push(lineStart + index, location);
    }
    lineStart += text.length + 1;
  }
  const sources = JSON.stringify(["", ...Array.from(numbers.keys(), nameOf)]);
  const rows = Buffer.alloc(4 * words.length);
  for (const [i, word] of words.entries()) rows.writeInt32LE(word, 4 * i);
  return Buffer.concat([Buffer.from(`${sources}\n`), rows]);
}
