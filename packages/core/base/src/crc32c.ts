/**
 * CRC-32C (Castagnoli, RFC 3720 appendix B.4): reflected polynomial 0x82F63B78, initial and final
 * complement. This is the portable slicing-by-8 implementation. `storage` exports a
 * hardware-accelerated one with the same type.
 */

/**
 * Returns the checksum of `bytes`, continuing from `seed` (the checksum of the preceding bytes,
 * initially 0).
 */
export type Crc32c = (bytes: Uint8Array, seed?: number) => number;

const POLYNOMIAL = 0x82f63b78;

/**
 * Lookup tables. Entry [k * 256 + b] is the effect of byte b followed by k zero bytes. They are
 * filled on first use. A constant array of signed integers lets V8 omit most checks and conversions.
 */
const TABLES = new Int32Array(8 * 256);

function fillTables(): void {
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
    TABLES[byte] = crc;
  }
  for (let i = 256; i < 8 * 256; i++) {
    const previous = TABLES[i - 256]!;
    TABLES[i] = (previous >>> 8) ^ TABLES[previous & 0xff]!;
  }
}

function tables(): Int32Array {
  if (TABLES[1] === 0) fillTables();
  return TABLES;
}

export function crc32c(bytes: Uint8Array, seed = 0): number {
  return crc32cRange(bytes, 0, bytes.length, seed);
}

/**
 * Like `crc32c`, but reads only `bytes` from `start` to `end` (exclusive), without allocating a
 * view.
 */
export function crc32cRange(bytes: Uint8Array, start: number, end: number, seed = 0): number {
  const t = tables();
  let crc = ~seed;
  let i = start;
  for (const stop = end - 7; i < stop; i += 8) {
    crc ^= bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24);
    crc =
      t[1792 + (crc & 0xff)]! ^
      t[1536 + ((crc >>> 8) & 0xff)]! ^
      t[1280 + ((crc >>> 16) & 0xff)]! ^
      t[1024 + (crc >>> 24)]! ^
      t[768 + bytes[i + 4]!]! ^
      t[512 + bytes[i + 5]!]! ^
      t[256 + bytes[i + 6]!]! ^
      t[bytes[i + 7]!]!;
  }
  for (; i < end; i++) crc = (crc >>> 8) ^ t[(crc ^ bytes[i]!) & 0xff]!;
  return ~crc >>> 0;
}

const CARRY_ENTRIES = 4 * 256;
/**
 * Tables for `carryCrc32c`, filled on first use. If byte k of a checksum difference has the value
 * b, then entry [j * 1024 + k * 256 + b] is that byte's effect after 2^j more bytes of input.
 */
const CARRIES = new Int32Array(32 * CARRY_ENTRIES);
let carriesCount = 0;

/**
 * Takes the XOR of the checksums of two inputs, and returns what that XOR becomes when the same
 * `length` bytes are appended to both inputs. The result does not depend on the appended bytes, so
 * checksums of parts can be combined without reading the data.
 */
export function carryCrc32c(difference: number, length: number): number {
  while (carriesCount < 32 - Math.clz32(length)) addCarry();
  let left = difference | 0;
  // One step for each set bit of the length.
  for (let rest = length | 0; rest !== 0; rest &= rest - 1) {
    left = carried(31 - Math.clz32(rest & -rest), left);
  }
  return left >>> 0;
}

/** Carries a difference over 2^j bytes. */
function carried(j: number, difference: number): number {
  const table = j * CARRY_ENTRIES;
  return (
    CARRIES[table + (difference & 0xff)]! ^
    CARRIES[table + 256 + ((difference >>> 8) & 0xff)]! ^
    CARRIES[table + 512 + ((difference >>> 16) & 0xff)]! ^
    CARRIES[table + 768 + (difference >>> 24)]!
  );
}

/**
 * Builds the next carry table by applying the previous table twice. The previous table covers half
 * as many bytes.
 */
function addCarry(): void {
  const j = carriesCount++;
  const carry = CARRIES.subarray(j * CARRY_ENTRIES, (j + 1) * CARRY_ENTRIES);
  for (let i = 0; i < carry.length; i++) {
    const value = i & 0xff;
    const lowestBit = value & -value;
    if (value !== lowestBit) {
      // CRC is linear: the result for several bits is the XOR of the results for each bit.
      carry[i] = carry[i ^ lowestBit]! ^ carry[i - value + lowestBit]!;
      continue;
    }
    const byte = value << (8 * (i >>> 8));
    carry[i] =
      j === 0 ? (byte >>> 8) ^ tables()[byte & 0xff]! : carried(j - 1, carried(j - 1, byte));
  }
}
