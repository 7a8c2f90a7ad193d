/**
 * Byte array helpers and string encodings. Keys are arbitrary bytes and are never decoded as UTF-8.
 * A latin1 string holds one byte per character, so it preserves both the bytes and their sort
 * order, and V8 stores it compactly. Only the key index uses that representation.
 *
 * The `Buffer` global is used internally for speed and appears in no signature.
 */

import { latin1Slice } from "./node-internals.ts";

export const EMPTY_BYTES: Uint8Array = new Uint8Array(0);

const textDecoder = new TextDecoder("utf-8");
const bomKeepingDecoder = new TextDecoder("utf-8", { ignoreBOM: true });
const textEncoder = new TextEncoder();

/** Up to this length, a loop is faster than a native call. The loop takes 5 ms per megabyte. */
const SHORT_TEXT_CHARS = 64;

/** Decodes `start..end` (end exclusive) as latin1, one character per byte. */
export function bytesToLatin1(bytes: Uint8Array, start = 0, end: number = bytes.length): string {
  return latin1Slice.call(bytes, start, end);
}

/** The inverse of bytesToLatin1; every char must be below 0x100. The result is not pooled. */
export function latin1ToBytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  if (text.length > SHORT_TEXT_CHARS) Buffer.from(bytes.buffer).write(text, "latin1");
  else for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

/**
 * Like `latin1ToBytes`, but faster for a long text, because the result may share its memory with
 * other buffers. Use it only for bytes that are read and then dropped.
 */
export function latin1ToPooledBytes(text: string): Uint8Array {
  return text.length > SHORT_TEXT_CHARS ? Buffer.from(text, "latin1") : latin1ToBytes(text);
}

/** Decodes UTF-8. Malformed sequences become U+FFFD. */
export function bytesToUtf8(bytes: Uint8Array): string {
  return textDecoder.decode(bytes);
}

/** Like `bytesToUtf8`, but keeps a leading byte order mark, as `Buffer.toString` does. */
export function bytesToUtf8WithBom(bytes: Uint8Array, start = 0): string {
  return bomKeepingDecoder.decode(start === 0 ? bytes : bytes.subarray(start));
}

export function utf8ToBytes(text: string): Uint8Array {
  const isShortAscii = text.length <= SHORT_TEXT_CHARS && !/[\x80-\uffff]/.test(text);
  return isShortAscii ? latin1ToBytes(text) : textEncoder.encode(text);
}

/** Encodes as lowercase hexadecimal, two digits per byte. */
export function bytesToHex(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("hex");
}

/** Up to this length, a loop is faster than a native call (twice as fast at 17 bytes). */
const SHORT_BYTES = 24;

/**
 * Compares unsigned bytes lexicographically and returns a negative, zero or positive number. If one
 * array is a prefix of the other, the shorter array sorts first.
 */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  if (length > SHORT_BYTES) return Buffer.compare(a, b);
  for (let i = 0; i < length; i++) {
    const difference = a[i]! - b[i]!;
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Like `compareBytes`, for `a[aStart, aEnd)` and `b[bStart, bEnd)`. */
export function compareRanges(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): number {
  const length = Math.min(aEnd - aStart, bEnd - bStart);
  // Most ranges differ early, and a native call costs as much as this loop.
  for (let i = 0; i < length && i < SHORT_BYTES; i++) {
    const difference = a[aStart + i]! - b[bStart + i]!;
    if (difference !== 0) return difference;
  }
  if (length <= SHORT_BYTES) return aEnd - aStart - (bEnd - bStart);
  return Buffer.prototype.compare.call(a, b, bStart, bEnd, aStart, aEnd);
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && Buffer.compare(a, b) === 0;
}

/** Concatenates `parts` into a new array that shares no memory with them. */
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

/** Copies `source[start, end)` to `target` at `position` and returns the position after it. */
export function copyBytes(
  target: Uint8Array,
  position: number,
  source: Uint8Array,
  start: number,
  end: number,
): number {
  // Creating a view costs more than copying a few dozen bytes one by one.
  if (end - start <= 40) {
    for (let i = start; i < end; i++) target[position++] = source[i]!;
    return position;
  }
  target.set(end - start === source.length ? source : source.subarray(start, end), position);
  return position + end - start;
}

/**
 * Copies `source` to `target` at `offset`. Use it when either array is in shared memory. On shared
 * memory, `set` is ten times slower because it copies byte by byte unless both arrays have the same
 * alignment.
 */
export function copySharedBytes(source: Uint8Array, target: Uint8Array, offset: number): void {
  // fill() throws if the value is empty.
  if (source.length === 0) return;
  const { buffer, byteOffset } = target;
  Buffer.from(buffer as ArrayBuffer, byteOffset + offset, source.length).fill(source);
}

/** Reads a big-endian 32-bit integer. */
export function readUint32(bytes: Uint8Array, offset: number): number {
  return (
    bytes[offset]! * 0x100_0000 +
    ((bytes[offset + 1]! << 16) | (bytes[offset + 2]! << 8) | bytes[offset + 3]!)
  );
}

/** Writes a big-endian 32-bit integer at `offset` and returns the offset after it. */
export function writeUint32(bytes: Uint8Array, offset: number, value: number): number {
  bytes[offset] = value >>> 24;
  bytes[offset + 1] = value >>> 16;
  bytes[offset + 2] = value >>> 8;
  bytes[offset + 3] = value;
  return offset + 4;
}
