/**
 * In-place protobuf varint encoding and sizing, for the few messages that the store builds by hand
 * on hot paths. Counters are numbers below 2^53. Lease ids are passed as two 32-bit halves to avoid
 * allocating a bigint.
 */

import { int64Size } from "@kvorum/proto";

/** Writes a counter as a varint at `position` and returns the position after it. */
export function writeCounter(bytes: Uint8Array, position: number, value: number): number {
  while (value > 0x7fff_ffff) {
    bytes[position++] = (value % 0x80) | 0x80;
    value = Math.floor(value / 0x80);
  }
  while (value > 0x7f) {
    bytes[position++] = (value & 0x7f) | 0x80;
    value >>>= 7;
  }
  bytes[position++] = value;
  return position;
}

/** Returns the varint size of a 64-bit integer given as two halves, signed or unsigned. */
export function pairSize(low: number, high: number): number {
  if (high === 0) return int64Size(low >>> 0);
  const unsigned = high >>> 0;
  if (unsigned < 8) return 5;
  let rest = unsigned >>> 3;
  let size = 6;
  while (rest > 0x7f) {
    rest >>>= 7;
    size++;
  }
  return size;
}

export function writePair(bytes: Uint8Array, position: number, low: number, high: number): number {
  low >>>= 0;
  high >>>= 0;
  while (high !== 0) {
    bytes[position++] = (low & 0x7f) | 0x80;
    low = ((low >>> 7) | (high << 25)) >>> 0;
    high >>>= 7;
  }
  return writeCounter(bytes, position, low);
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
