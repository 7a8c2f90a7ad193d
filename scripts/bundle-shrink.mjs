// The second pass over a command's bundle. Every start reads the whole text, and the compiled form of
// every function in it: comments, spaces and what only an unused namespace held are dropped. Names stay.

import { SourceMap } from "node:module";
import { transform } from "esbuild";
import { quickNamespaces } from "./bundle-namespaces.mjs";

/** Node prints the line at which a process dies. */
const LINE_LENGTH = 160;
/** Where V8 may say that a frame stands. */
const TOKEN = /[\w$#]+|[([]/g;

/**
 * @param head - goes before the code as it is
 * @param nameOf - what to call a source of `map`
 * @returns the text, and the table that scripts/bundle-places.cjs describes
 */
export async function shrink({ code, map, head, nameOf }) {
  const shrunk = await transform(quickNamespaces(code), {
    minifyWhitespace: true,
    treeShaking: true,
    lineLimit: LINE_LENGTH,
    sourcemap: "external",
    sourcesContent: false,
  });
  const sourceMap = new SourceMap(JSON.parse(map));
  const numbers = new Map();
  const words = [0, 0];
  for (const { position, line } of formerLines(shrunk)) {
    // A search finds the last place at or before the column: ask behind the end of the line.
    const { generatedLine, originalSource, originalLine } = sourceMap.findEntry(line, 1_000_000);
    let place = 0;
    if (generatedLine === line && originalSource !== undefined) {
      if (!numbers.has(originalSource)) numbers.set(originalSource, numbers.size + 1);
      place = numbers.get(originalSource) | ((originalLine + 1) << 16);
    }
    if (place !== words.at(-1)) words.push(head.length + position, place);
  }
  const sources = JSON.stringify(["", ...Array.from(numbers.keys(), nameOf)]);
  const table = Buffer.alloc(4 * words.length);
  for (const [i, word] of words.entries()) table.writeInt32LE(word, 4 * i);
  return { text: head + shrunk.code, places: Buffer.concat([Buffer.from(`${sources}\n`), table]) };
}

/** Each position of the shrunk code at which another line of the first pass begins. */
function* formerLines({ code, map }) {
  const sourceMap = new SourceMap(JSON.parse(map));
  let lineStart = 0;
  let last;
  for (const [number, text] of code.split("\n").entries()) {
    for (const { index } of text.matchAll(TOKEN)) {
      const line = sourceMap.findEntry(number, index).originalLine;
      if (line !== last) yield { position: lineStart + index, line };
      last = line;
    }
    lineStart += text.length + 1;
  }
}
