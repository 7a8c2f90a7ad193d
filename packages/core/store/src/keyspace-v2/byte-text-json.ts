/**
 * Encodes byte strings as JSON strings, with output that is byte-identical to Go's. Each invalid
 * UTF-8 byte becomes an escaped U+FFFD, and HTML characters are escaped. A value may contain a
 * megabyte of bytes that need escaping, so encoding makes only a single pass. The JSON is itself a
 * byte string, which a long response sends without decoding it.
 */

import { latin1ToBytes, latin1ToPooledBytes, sequenceLength } from "@kvorum/base";
import type { ByteText } from "./tree-node.ts";

/** Matches any byte that is not written literally. */
const ESCAPED = /[^ !#-%'-;=?-[\]-\x7f]/;
/** Up to this length, one regular expression is faster than several native searches. */
const SHORT_TEXT_BYTES = 64;
/** `JSON.stringify` does not escape HTML characters. */
const NOT_STRINGIFIED = ["<", ">", "&"];
/** The longest escape of one byte. */
const ESCAPE_BYTES = 6;
/** Input bytes per chunk. */
const CHUNK_BYTES = 16 * 1024;
const BACKSLASH = 0x5c;
const REPLACEMENT = 0xfffd;
const HEX = latin1ToBytes("0123456789abcdef");

/**
 * Special values in the `forms` table. AS_IT_IS writes the ASCII character literally, and BY_NUMBER
 * writes it as a numeric escape. Any other value is the character to write after a backslash.
 */
const AS_IT_IS = 0;
const BY_NUMBER = 1;
const forms = Uint8Array.from({ length: 0x80 }, (_, code) => {
  const char = String.fromCharCode(code);
  if ("<>&".includes(char)) return BY_NUMBER;
  const text = JSON.stringify(char).slice(1, -1);
  if (text === char) return AS_IT_IS;
  return text.length === 2 ? text.charCodeAt(1) : BY_NUMBER;
});

export function byteTextJson(text: ByteText): string {
  return decodeByteText(quoteByteText(text));
}

/** Decodes a byte string as UTF-8. */
export function decodeByteText(text: ByteText): string {
  return isAscii(text) ? text : Buffer.from(text, "latin1").toString();
}

function isAscii(text: ByteText): boolean {
  return Buffer.byteLength(text) === text.length;
}

/** Like `byteTextJson`, but returns the UTF-8 bytes of the JSON. */
export function quoteByteText(text: ByteText): ByteText {
  if (text.length <= SHORT_TEXT_BYTES && !ESCAPED.test(text)) return `"${text}"`;
  if (!NOT_STRINGIFIED.some((char) => text.includes(char)) && isAscii(text))
    return JSON.stringify(text);
  let json = "";
  for (const chunk of byteTextChunks(text)) json += chunk;
  return json;
}

/** Chunked version of `quoteByteText`. Each chunk takes less than a millisecond. */
export function* byteTextChunks(text: ByteText): Generator<ByteText, void> {
  const input = { bytes: latin1ToPooledBytes(text), offset: 0 };
  yield '"';
  while (input.offset < text.length) yield escapeChunk(input);
  yield '"';
}

/** Holds one chunk until it has been copied. */
let scratch: Buffer | null = null;

/** Escapes the next chunk of `input`, and advances its offset. */
function escapeChunk(input: { readonly bytes: Uint8Array; offset: number }): ByteText {
  const { bytes } = input;
  const output = (scratch ??= Buffer.alloc(ESCAPE_BYTES * CHUNK_BYTES));
  const end = Math.min(input.offset + CHUNK_BYTES, bytes.length);
  let length = 0;
  let i = input.offset;
  while (i < end) {
    const byte = bytes[i]!;
    if (byte < 0x80) {
      const form = forms[byte]!;
      if (form === AS_IT_IS) output[length++] = byte;
      else if (form === BY_NUMBER) length = writeNumber(output, length, byte);
      else {
        output[length++] = BACKSLASH;
        output[length++] = form;
      }
      i++;
      continue;
    }
    const size = sequenceLength(bytes, i);
    if (size === 0) {
      length = writeNumber(output, length, REPLACEMENT);
      i++;
    } else if (isLineSeparator(bytes, i)) {
      length = writeNumber(output, length, 0x2000 | (bytes[i + 2]! & 0x3f));
      i += size;
    } else for (const next = i + size; i < next; i++) output[length++] = bytes[i]!;
  }
  input.offset = i;
  return output.toString("latin1", 0, length);
}

/** Writes a `\u` escape with four hex digits. Returns the next output offset. */
function writeNumber(output: Uint8Array, at: number, code: number): number {
  output[at] = BACKSLASH;
  output[at + 1] = 0x75;
  output[at + 2] = HEX[code >>> 12]!;
  output[at + 3] = HEX[(code >>> 8) & 15]!;
  output[at + 4] = HEX[(code >>> 4) & 15]!;
  output[at + 5] = HEX[code & 15]!;
  return at + ESCAPE_BYTES;
}

/** Matches U+2028 and U+2029, which older JavaScript treats as line terminators. */
function isLineSeparator(bytes: Uint8Array, offset: number): boolean {
  return (
    bytes[offset] === 0xe2 && bytes[offset + 1] === 0x80 && (bytes[offset + 2]! & 0xfe) === 0xa8
  );
}
