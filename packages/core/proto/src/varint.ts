/**
 * Protobuf varint encoding and sizing, for the generated codecs and for the few messages that hot
 * paths build by hand. Counters are non-negative numbers below 2^53. A 64-bit ID may be passed as
 * two 32-bit halves to avoid allocating a bigint.
 */

/**
 * Returns the varint size of `value`. This function runs for every entry and record written, so it
 * uses thresholds instead of a loop.
 */
export function int64Size(value: number): number {
  if (value < 0x80) return value < 0 ? 10 : 1;
  if (value < 0x4000) return 2;
  if (value < 0x20_0000) return 3;
  if (value < 0x1000_0000) return 4;
  if (value < 0x8_0000_0000) return 5;
  if (value < 0x400_0000_0000) return 6;
  if (value < 0x2_0000_0000_0000) return 7;
  if (value < 2 ** 56) return 8;
  return value < 2 ** 63 ? 9 : 10;
}

export function bigintSize(value: bigint): number {
  if (value >= 0n && value < 0x80n) return 1;
  return pairSize(Number(value & 0xffff_ffffn), Number((value >> 32n) & 0xffff_ffffn));
}

/** Writes a counter as a varint at `position` and returns the position after it. */
export function writeCounter(bytes: Uint8Array, position: number, value: number): number {
  while (value > 0xffff_ffff) {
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
  return high === 0 ? int64Size(low >>> 0) : Math.ceil((64 - Math.clz32(high)) / 7);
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

/** Writes a 64-bit integer. Negative values use two's complement. */
export function writeBigInt(bytes: Uint8Array, position: number, value: bigint): number {
  return writePair(bytes, position, Number(value & 0xffff_ffffn), Number(value >> 32n));
}
