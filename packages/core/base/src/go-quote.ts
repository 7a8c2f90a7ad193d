/**
 * Quotes strings like Go's %q and unquotes them. This syntax appears in the output and logs of
 * etcd's binaries, in transaction scripts, and in etcd's raft test data.
 */

import { byteToText, codePoint, sequenceLength, textToBytes } from "./byte-text.ts";
import { bytesToUtf8 } from "./bytes.ts";

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
/** The letters that escape the characters from BEL to CR. */
const CONTROL_LETTERS = "abtnvfr";
const BEL = 7;
const HEX_DIGITS = "0123456789abcdef";

/** Returns `bytes` in double quotes. Printable Unicode is kept and everything else is escaped. */
export function quoteBytes(bytes: Uint8Array): string {
  const target = Buffer.allocUnsafe(maxQuotedBytes(bytes));
  return bytesToUtf8(target.subarray(0, writeQuoted(target, 0, bytes)));
}

/** Like `quoteBytes`, for a string in the encoding of byte-text.ts. */
export function quoteText(text: string): string {
  return quoteBytes(textToBytes(text));
}

/** The space that `writeQuoted` needs at most. */
export function maxQuotedBytes(bytes: Uint8Array): number {
  return 4 * bytes.length + 2;
}

/** Writes the result of `quoteBytes` as UTF-8 at `position`, and returns the position after it. */
export function writeQuoted(target: Uint8Array, position: number, bytes: Uint8Array): number {
  target[position++] = QUOTE;
  for (let i = 0; i < bytes.length;) {
    const byte = bytes[i]!;
    if (byte >= 0x20 && byte < 0x7f) {
      if (byte === QUOTE || byte === BACKSLASH) target[position++] = BACKSLASH;
      target[position++] = byte;
      i++;
    } else if (byte >= BEL && byte < BEL + CONTROL_LETTERS.length) {
      target[position++] = BACKSLASH;
      target[position++] = CONTROL_LETTERS.charCodeAt(byte - BEL);
      i++;
    } else {
      const length = sequenceLength(bytes, i);
      const code = length > 1 ? codePoint(bytes, i, length) : byte;
      const end = i + (length || 1);
      if (length <= 1) position = writeEscape(target, position, "x", code);
      else if (isPrintable(code)) while (i < end) target[position++] = bytes[i++]!;
      else position = writeEscape(target, position, length < 4 ? "u" : "U", code);
      i = end;
    }
  }
  target[position++] = QUOTE;
  return position;
}

/** Writes an escape such as `\x0a` at `position`, and returns the position after it. */
export function writeEscape(
  target: Uint8Array,
  position: number,
  letter: "x" | "u" | "U",
  code: number,
): number {
  target[position++] = BACKSLASH;
  target[position++] = letter.charCodeAt(0);
  for (let shift = letter === "x" ? 4 : letter === "u" ? 12 : 28; shift >= 0; shift -= 4) {
    target[position++] = HEX_DIGITS.charCodeAt((code >> shift) & 15);
  }
  return position;
}

/** For each code point: 1 if it is printable, -1 if it is not, and 0 until it has been tested. */
let printable: Int8Array | undefined;

/**
 * The regex is not a module constant because its Unicode classes would add a millisecond to
 * startup.
 */
function isPrintable(code: number): boolean {
  printable ??= new Int8Array(0x11_0000);
  printable[code] ||= /^[\p{L}\p{M}\p{N}\p{P}\p{S}]$/u.test(String.fromCodePoint(code)) ? 1 : -1;
  return printable[code] === 1;
}

/**
 * Returns the end offset (exclusive) of the quoted string at `offset`, or -1 if no complete quoted
 * string starts there.
 */
export function quotedEnd(text: string, offset: number): number {
  const quote = text[offset];
  if (quote === "`") return text.indexOf("`", offset + 1) + 1 || -1;
  if (quote !== '"') return -1;
  for (let i = offset + 1; i < text.length; i++) {
    if (text[i] === "\\") i++;
    else if (text[i] === '"') return i + 1;
  }
  return -1;
}

const SIMPLE_ESCAPES: { readonly [letter: string]: string } = {
  a: "\x07",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
  "\\": "\\",
  '"': '"',
};

/**
 * Unquotes a double-quoted or backquoted string. Escaped non-ASCII bytes are represented as in
 * byte-text.ts. Returns null if Go would reject the string.
 */
export function unquote(quoted: string): string | null {
  if (quoted.length < 2 || quoted[0] !== quoted[quoted.length - 1]) return null;
  const inner = quoted.slice(1, -1);
  if (quoted[0] === "`") return inner.includes("`") ? null : inner.replaceAll("\r", "");
  if (quoted[0] !== '"') return null;
  let result = "";
  for (let i = 0; i < inner.length;) {
    const character = inner[i]!;
    if (character === '"' || character === "\n") return null;
    if (character !== "\\") {
      result += character;
      i++;
      continue;
    }
    const sequence =
      /^\\(?:([abfnrtv\\"])|x([0-9a-fA-F]{2})|([0-3][0-7]{2})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8}))/.exec(
        inner.slice(i, i + 10),
      );
    if (sequence === null) return null;
    const [all, simple, byteHex, octal, short, long] = sequence;
    if (simple !== undefined) result += SIMPLE_ESCAPES[simple]!;
    else if (byteHex !== undefined) result += byteToText(Number.parseInt(byteHex, 16));
    else if (octal !== undefined) result += byteToText(Number.parseInt(octal, 8));
    else {
      const code = Number.parseInt((short ?? long)!, 16);
      if (code > 0x10ffff || (code >= 0xd800 && code < 0xe000)) return null;
      result += String.fromCodePoint(code);
    }
    i += all!.length;
  }
  return result;
}

/** Quotes and escapes a string as Go's json.Marshal does. */
export function jsonString(text: string): string {
  // JSON.stringify escapes quotes, backslashes and control characters like Go 1.22 and later.
  // Go also escapes HTML characters.
  return JSON.stringify(text).replace(/[<>&\u2028\u2029]/g, (char) => {
    return `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}

export function jsonStrings(texts: readonly string[]): string {
  return `[${texts.map(jsonString).join(",")}]`;
}
