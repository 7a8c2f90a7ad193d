/**
 * Computes CRC-32C, using the CPU instruction if that is faster than a lookup table. A native call
 * costs about 0.12 us regardless of length. The table-based version costs about 0.75 us per KiB.
 * The two break even near 256 bytes (measured on Node 20, x64).
 */

import { type Crc32c, crc32cRange } from "@kvorum/base";
import { crc32c as nativeCrc32c } from "@node-rs/crc32";

const NATIVE_FROM_BYTES = 256;

/** The checksum of `bytes`, continued from `seed`. */
export const fastCrc32c: Crc32c = (bytes, seed = 0) =>
  bytes.length < NATIVE_FROM_BYTES
    ? crc32cRange(bytes, 0, bytes.length, seed)
    : nativeCrc32c(bytes, seed);

/** Like `fastCrc32c`, for the range `start..end` of `bytes`. */
export function fastCrc32cRange(
  bytes: Uint8Array,
  start: number,
  end: number,
  seed: number,
): number {
  return end - start < NATIVE_FROM_BYTES
    ? crc32cRange(bytes, start, end, seed)
    : nativeCrc32c(bytes.subarray(start, end), seed);
}
