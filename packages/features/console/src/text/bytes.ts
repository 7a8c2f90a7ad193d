/**
 * Keys and values are arbitrary bytes, and the console holds them in strings without loss. Valid UTF-8
 * is decoded, and any other byte 0xNN becomes the lone surrogate U+DCNN, which UTF-8 cannot produce.
 */

import { keyAfterPrefix } from "@kvorum/base/prefix-end";

const ESCAPE_BASE = 0xdc00;
const ESCAPED_BYTE = /[\udc80-\udcff]/u;
const encoder = new TextEncoder();
const strictDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Matches one well-formed multibyte sequence (RFC 3629), or else one non-ASCII byte. */
const SEQUENCE =
  /[\xc2-\xdf][\x80-\xbf]|(?:\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f])[\x80-\xbf]|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf]{2}|[\x80-\xff]/g;

export const isUtf8 = (text: string): boolean => !ESCAPED_BYTE.test(text);

export function fromBytes(bytes: Uint8Array): string {
  try {
    return strictDecoder.decode(bytes);
  } catch {
    return toLatin1(bytes).replace(SEQUENCE, (match) =>
      match.length === 1
        ? String.fromCharCode(ESCAPE_BASE + match.charCodeAt(0))
        : strictDecoder.decode(fromLatin1(match)),
    );
  }
}

export function toBytes(text: string): Uint8Array<ArrayBuffer> {
  if (isUtf8(text)) return encoder.encode(text);
  const bytes = new Uint8Array(3 * text.length);
  let length = 0;
  for (const char of text) {
    const code = char.codePointAt(0)!;
    if (code < 0x80 || !isUtf8(char)) bytes[length++] = code & 0xff;
    else length += encoder.encodeInto(char, bytes.subarray(length)).written;
  }
  return bytes.slice(0, length);
}

export const byteLength = (text: string): number => toBytes(text).length;
export const toBase64 = (text: string): string => btoa(toLatin1(toBytes(text)));
/** @throws DOMException if the input is not base64. */
export const fromBase64 = (base64: string): string => fromBytes(fromLatin1(atob(base64)));

/**
 * Compares keys in the server's byte order. JavaScript's `<` compares UTF-16 code units, which can
 * give a different order.
 */
export function compareKeys(a: string, b: string): number {
  if (/[\ud800-\udfff]/.test(a + b)) [a, b] = [toLatin1(toBytes(a)), toLatin1(toBytes(b))];
  return Number(a > b) - Number(a < b);
}

/** The smallest key after all keys that start with `prefix`, or undefined if there is none. */
export function prefixEnd(prefix: string): string | undefined {
  const end = keyAfterPrefix(toBytes(prefix));
  return end === null ? undefined : fromBytes(end);
}

/** Encodes a query value. Slashes stay readable. */
export function percentEncode(text: string): string {
  return toLatin1(toBytes(text)).replace(
    /[^\w.~/:@-]/g,
    (char) => `%${char.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`,
  );
}

export function percentDecode(encoded: string): string {
  const latin1 = toLatin1(toBytes(encoded.replaceAll("+", " "))).replace(
    /%([0-9a-f]{2})/gi,
    (_escape, digits: string) => String.fromCharCode(Number.parseInt(digits, 16)),
  );
  return fromBytes(fromLatin1(latin1));
}

export type Query = {
  readonly [name: string]: string | number | boolean | undefined | readonly string[];
};

/** Returns "" or a string that starts with "?". Undefined parameters are omitted. */
export function queryString(query: Query): string {
  const pairs = Object.entries(query).flatMap(([name, values]) =>
    [values ?? []].flat().map((value) => `${name}=${percentEncode(String(value))}`),
  );
  return pairs.length === 0 ? "" : `?${pairs.join("&")}`;
}

function toLatin1(bytes: Uint8Array): string {
  let text = "";
  // Convert in chunks, to stay within the JavaScript engine's limit on the number of arguments.
  for (let at = 0; at < bytes.length; at += 8192) {
    text += String.fromCharCode(...bytes.subarray(at, at + 8192));
  }
  return text;
}

function fromLatin1(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}
