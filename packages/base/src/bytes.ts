/**
 * Bytes and the text forms that this project gives them. Keys are arbitrary bytes: they never
 * pass through UTF-8. A latin1 string keeps one byte in each char, so it keeps both the bytes and
 * their order, and V8 stores it compactly; only the key index uses that form.
 *
 * `Buffer` is used here as a fast global and appears in no signature.
 */

import { latin1Slice, latin1Write } from "./node-internals.ts";

export const EMPTY_BYTES: Uint8Array = new Uint8Array(0);

const textDecoder = new TextDecoder("utf-8");
const textEncoder = new TextEncoder();

/** Up to this length a loop is faster than the call into native code; a megabyte takes it 5 ms. */
const SHORT_TEXT_CHARS = 64;

/** The bytes of `start..end` (end exclusive) as a latin1 string, one byte a char. */
export function bytesToLatin1(bytes: Uint8Array, start = 0, end: number = bytes.length): string {
  return latin1Slice.call(bytes, start, end);
}

/** The inverse of bytesToLatin1; every char must be below 0x100. The result is not pooled. */
export function latin1ToBytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  if (text.length > SHORT_TEXT_CHARS) latin1Write.call(bytes, text, 0, text.length);
  else for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

/** UTF-8 text; malformed sequences become U+FFFD. */
export function bytesToUtf8(bytes: Uint8Array): string {
  return textDecoder.decode(bytes);
}

export function utf8ToBytes(text: string): Uint8Array {
  return textEncoder.encode(text);
}

/** Lower-case hexadecimal, two digits a byte. */
export function bytesToHex(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("hex");
}

/** Up to this length a loop is faster than the call into native code: twice as fast at 17 bytes. */
const SHORT_BYTES = 24;

/** Order of unsigned bytes: negative, zero or positive. A prefix sorts before what it begins. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  if (length > SHORT_BYTES) return Buffer.compare(a, b);
  for (let i = 0; i < length; i++) {
    const difference = a[i]! - b[i]!;
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && Buffer.compare(a, b) === 0;
}

/** A fresh array that holds the parts one after the other; it shares no memory with them. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const joined = new Uint8Array(length);
  let offset = 0;
  for (const part of parts) {
    joined.set(part, offset);
    offset += part.length;
  }
  return joined;
}

/**
 * Copies all of `source` to `target[offset...]` where either is memory that threads share. `set` does
 * that ten times as slowly: one byte at a time, unless both happen to lie alike.
 */
export function copySharedBytes(source: Uint8Array, target: Uint8Array, offset: number): void {
  // Fills with nothing are an error.
  if (source.length === 0) return;
  const { buffer, byteOffset } = target;
  Buffer.from(buffer as ArrayBuffer, byteOffset + offset, source.length).fill(source);
}
