/**
 * Decodes text files: UTF-8 with or without a byte order mark, UTF-16 as written on Windows, and
 * any line ending. All text input goes through this module.
 */

import { ValueError } from "./go-values.ts";

export type TextEncodingName = "utf-8" | "utf-16le" | "utf-16be";

const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;

/** Detects the encoding from the first bytes. */
export function encodingOf(bytes: Uint8Array): TextEncodingName {
  const [first, second] = bytes;
  if (first === 0xff && second === 0xfe) return "utf-16le";
  if (first === 0xfe && second === 0xff) return "utf-16be";
  if (bytes.length < 2 || first === undefined) return "utf-8";
  // No BOM. Assume that the text starts with an ASCII character and contains no NUL.
  if (first !== 0 && second === 0) return "utf-16le";
  return first === 0 && second !== 0 ? "utf-16be" : "utf-8";
}

/**
 * Decodes a whole file, normalizes line endings to `\n` and strips the byte order mark.
 *
 * @throws ValueError with the line number of the first invalid byte
 */
export function decodeTextFile(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    if (encoding !== "utf-8") throw new ValueError(`not ${encoding.toUpperCase()} throughout`);
    throw new ValueError(`line ${lineOfBadByte(bytes)} is not UTF-8: save the file as UTF-8`);
  }
  return text.replace(/\r\n?/g, "\n");
}

function lineOfBadByte(bytes: Uint8Array): number {
  const decoder = new TextDecoder("utf-8", { fatal: true });
  let line = 1;
  for (let start = 0; start < bytes.length; line++) {
    let end = start;
    while (end < bytes.length && bytes[end] !== LINE_FEED && bytes[end] !== CARRIAGE_RETURN) end++;
    try {
      decoder.decode(bytes.subarray(start, end));
    } catch {
      return line;
    }
    start = end + (bytes[end] === CARRIAGE_RETURN && bytes[end + 1] === LINE_FEED ? 2 : 1);
  }
  return line;
}

/**
 * Splits chunked input into lines. Invalid UTF-8 is preserved, because lines may contain keys and
 * values. If the whole input has no line feed, lines are split at carriage returns.
 */
export class LineReader {
  readonly #lines: Uint8Array[] = [];
  #rest: Uint8Array = new Uint8Array(0);
  #hasBegun = false;
  #hasLineFeed = false;
  /** Null for UTF-8, which is not decoded here. */
  #decoder: InstanceType<typeof TextDecoder> | null = null;

  push(chunk: Uint8Array): void {
    if (this.#hasBegun) {
      this.#take(this.#decoded(chunk));
      return;
    }
    this.#rest = joined(this.#rest, chunk);
    // Wait for more input if the bytes so far could be the start of a BOM, which may be split
    // across chunks.
    if (this.#rest.length < 3 && isPartOfMark(this.#rest)) return;
    this.#begin();
  }

  /** Signals the end of the input. */
  end(): void {
    if (!this.#hasBegun) this.#begin();
    const rest = this.#rest;
    this.#rest = new Uint8Array(0);
    if (rest.length === 0) return;
    if (this.#hasLineFeed) this.#lines.push(rest);
    else this.#split(rest, CARRIAGE_RETURN);
    if (this.#rest.length > 0) this.#lines.push(this.#rest);
    this.#rest = new Uint8Array(0);
  }

  /** Returns the next line without its terminator, or null if none is available yet. */
  next(): Uint8Array | null {
    return this.#lines.shift() ?? null;
  }

  #begin(): void {
    this.#hasBegun = true;
    const first = this.#rest;
    this.#rest = new Uint8Array(0);
    const encoding = encodingOf(first);
    if (encoding !== "utf-8") this.#decoder = new TextDecoder(encoding);
    const hasMark = first[0] === 0xef && first[1] === 0xbb && first[2] === 0xbf;
    this.#take(this.#decoded(hasMark ? first.subarray(3) : first));
  }

  #decoded(chunk: Uint8Array): Uint8Array {
    if (this.#decoder === null) return chunk;
    return new TextEncoder().encode(this.#decoder.decode(chunk, { stream: true }));
  }

  #take(bytes: Uint8Array): void {
    if (bytes.includes(LINE_FEED)) this.#hasLineFeed = true;
    this.#split(joined(this.#rest, bytes), LINE_FEED);
  }

  #split(bytes: Uint8Array, end: number): void {
    let start = 0;
    for (let at = bytes.indexOf(end); at >= 0; at = bytes.indexOf(end, start)) {
      this.#lines.push(bytes.subarray(start, at));
      start = at + 1;
    }
    this.#rest = bytes.slice(start);
  }
}

function isPartOfMark(bytes: Uint8Array): boolean {
  const first = bytes[0];
  if (bytes.length === 2) return first === 0xef && bytes[1] === 0xbb;
  return bytes.length === 0 || first === 0xff || first === 0xfe || first === 0xef;
}

function joined(before: Uint8Array, after: Uint8Array): Uint8Array {
  if (before.length === 0) return after.slice();
  const bytes = new Uint8Array(before.length + after.length);
  bytes.set(before);
  bytes.set(after, before.length);
  return bytes;
}
