/** Decodes text files: UTF-8, or UTF-16 with a byte order mark, as Windows writes it. */

import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import { ValueError } from "./go-values.ts";

const encodingOf = (bytes: Uint8Array) => getBOMEncoding(bytes) ?? "utf-8";

/** Decodes a whole file without its byte order mark, and replaces invalid bytes with U+FFFD. */
export function decodeLossy(bytes: Uint8Array): string {
  return new TextDecoder(encodingOf(bytes)).decode(bytes);
}

/**
 * Decodes a whole file without its byte order mark.
 *
 * @throws ValueError with the line number of the first invalid byte, or if the text starts with a NUL
 */
export function decodeText(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  let text: string;
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw invalidAt(decodeLossy(bytes), "\uFFFD", `is not ${encoding.toUpperCase()}`);
  }
  // Such UTF-16 is often valid UTF-8. A later NUL may belong to a value.
  if (text.slice(0, 2).includes("\0"))
    throw invalidAt(text, "\0", "has a NUL byte, like UTF-16 without a byte order mark");
  return text;
}

/** Like `decodeText`, but also normalizes line endings to `\n`. */
export function decodeTextFile(bytes: Uint8Array): string {
  return decodeText(bytes).replace(/\r\n?/g, "\n");
}

function invalidAt(text: string, char: string, problem: string): ValueError {
  const before = text.slice(0, text.indexOf(char));
  let line = 1;
  for (const _ of before.matchAll(/\r\n?|\n/g)) line++;
  return new ValueError(`line ${line} ${problem}: save the file as UTF-8`);
}
