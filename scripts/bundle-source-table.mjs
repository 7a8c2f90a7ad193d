// Converts source maps to the compact table that bundle-source-map.cjs reads. A member resolves the
// caller of every log line, so it cannot afford to parse a standard source map.

import { SourceMap } from "node:module";

/** Matches the tokens whose positions V8 can report for a stack frame. */
const TOKEN = /[\w$#]+|[([]/g;

export class SourceTable {
  #nameOf;
  #numbers = new Map();
  #words = [0, 0];

  /** @param nameOf - returns the name to display for a source of a map */
  constructor(nameOf) {
    this.#nameOf = nameOf;
  }

  /**
   * Adds the locations of one chunk. Chunks must be added in the order in which they are written.
   * @param options.start - the position in `code` of the first character that is in the bundle
   * @param options.offset - the difference between positions in the bundle and in `code`
   */
  add({ code, map, start, offset }) {
    const sourceMap = new SourceMap(JSON.parse(map));
    const numbers = this.#numbers;
    const words = this.#words;
    words.push(offset + start, 0);
    let lineStart = 0;
    for (const [line, text] of code.split("\n").entries()) {
      for (const { index } of text.matchAll(TOKEN)) {
        const { originalSource, originalLine } = sourceMap.findEntry(line, index);
        if (originalSource === undefined || lineStart + index < start) continue;
        if (!numbers.has(originalSource)) numbers.set(originalSource, numbers.size + 1);
        const location = numbers.get(originalSource) | ((originalLine + 1) << 16);
        if (location !== words.at(-1)) words.push(offset + lineStart + index, location);
      }
      lineStart += text.length + 1;
    }
  }

  toBuffer() {
    const sources = JSON.stringify(["", ...Array.from(this.#numbers.keys(), this.#nameOf)]);
    const rows = Buffer.alloc(4 * this.#words.length);
    for (const [i, word] of this.#words.entries()) rows.writeInt32LE(word, 4 * i);
    return Buffer.concat([Buffer.from(`${sources}\n`), rows]);
  }
}
