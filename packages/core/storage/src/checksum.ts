/**
 * Computes CRC-32C. A call of `zlib.crc32c`, which uses the CPU's instruction, has a fixed cost, so a
 * lookup table is faster for short inputs.
 */

import { type Crc32c, crc32cRange } from "@kvorum/base";

/** `@types/node` lacks this documented function. */
const { crc32c: nativeCrc32c } = process.getBuiltinModule("node:zlib") as unknown as {
  crc32c: (bytes: Uint8Array, seed: number) => number;
};
const NATIVE_FROM_BYTES = 128;

/** The checksum of `bytes`, continued from `seed`. */
export const fastCrc32c: Crc32c = (bytes, seed = 0) =>
  bytes.length < NATIVE_FROM_BYTES
    ? crc32cRange(bytes, 0, bytes.length, seed)
    : nativeCrc32c(bytes, seed >>> 0);

/** Like `fastCrc32c`, for the range `start..end` of `bytes`. */
export function fastCrc32cRange(
  bytes: Uint8Array,
  start: number,
  end: number,
  seed: number,
): number {
  return end - start < NATIVE_FROM_BYTES
    ? crc32cRange(bytes, start, end, seed)
    : nativeCrc32c(bytes.subarray(start, end), seed >>> 0);
}
