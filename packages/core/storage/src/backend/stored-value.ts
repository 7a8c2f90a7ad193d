/**
 * The format of values in LMDB. LMDB pages have no checksums, so each value is followed by a 4-byte
 * little-endian CRC-32C of the bucket name, key and value. The checksum is verified on every read.
 * Because it covers the bucket and key, it also detects a misplaced record.
 *
 * If a key is too long for LMDB, the stored key is a prefix of the key followed by the SHA-256 of
 * the key. The value then starts with the key's length (4 bytes, LE) and the full key.
 */

import { createHash } from "node:crypto";
import { bytesToHex, CorruptionError, crc32cRange, equalBytes, utf8ToBytes } from "@kvorum/base";
import { fastCrc32c } from "../checksum.ts";
import { ENGINE_KEY_BYTES } from "../limits.ts";
import { type BucketName, bucketNames } from "./buckets.ts";

export const CHECKSUM_BYTES = 4;
const DIGEST_BYTES = 32;
/**
 * The length of the prefix that is stored for a long key. Adjacent keys may have the same prefix.
 */
export const LONG_KEY_PREFIX_BYTES = ENGINE_KEY_BYTES - DIGEST_BYTES;

/**
 * For each bucket, the checksum of its name followed by a zero byte. This value seeds the checksums
 * of the bucket's records.
 */
export const bucketSeeds: { readonly [bucket in BucketName]: number } = (() => {
  const seeds = {} as { [bucket in BucketName]: number };
  for (const bucket of bucketNames) {
    const bytes = utf8ToBytes(`${bucket}\0`);
    seeds[bucket] = crc32cRange(bytes, 0, bytes.length);
  }
  return seeds;
})();

/** Computes a record's checksum, using the first `keyLength` bytes of `key`. */
export function recordChecksum(
  seed: number,
  key: Uint8Array,
  keyLength: number,
  value: Uint8Array,
): number {
  return fastCrc32c(value, crc32cRange(key, 0, keyLength, seed));
}

export function writeChecksum(target: Uint8Array, at: number, checksum: number): void {
  target[at] = checksum;
  target[at + 1] = checksum >>> 8;
  target[at + 2] = checksum >>> 16;
  target[at + 3] = checksum >>> 24;
}

export function readChecksum(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0
  );
}

/** Returns the stored format of a record: `content` followed by its checksum. */
export function withChecksum(bucket: BucketName, key: Uint8Array, content: Uint8Array): Uint8Array {
  const stored = new Uint8Array(content.length + CHECKSUM_BYTES);
  stored.set(content);
  const checksum = recordChecksum(bucketSeeds[bucket], key, key.length, content);
  writeChecksum(stored, content.length, checksum);
  return stored;
}

/**
 * Verifies a stored record and returns a view of its content.
 * @throws CorruptionError if the checksum does not match the bucket, key and content.
 */
export function checkedContent(
  file: string,
  bucket: BucketName,
  key: Uint8Array,
  stored: Uint8Array,
): Uint8Array {
  const length = stored.length - CHECKSUM_BYTES;
  if (length < 0) throw recordCorruption({ file, bucket, key });
  const content = new Uint8Array(stored.buffer, stored.byteOffset, length);
  if (
    recordChecksum(bucketSeeds[bucket], key, key.length, content) !== readChecksum(stored, length)
  )
    throw recordCorruption({ file, bucket, key });
  return content;
}

/**
 * Like `checkedContent`, given the key under which LMDB stores the record. Returns the whole key.
 * @throws CorruptionError
 */
export function checkedKey(
  file: string,
  bucket: BucketName,
  storedKey: Uint8Array,
  stored: Uint8Array,
): Uint8Array {
  const key = isLongKey(storedKey) ? unwrapLongKey(stored).key : storedKey;
  checkedContent(file, bucket, key, stored);
  // The checksum does not cover the shortened form of a long key.
  if (key !== storedKey && !equalBytes(engineKey(key), storedKey))
    throw recordCorruption({ file, bucket, key });
  return key;
}

/** Extracts the value from a stored record whose checksum has already been verified. */
export function plainValue(key: Uint8Array, stored: Uint8Array): Uint8Array {
  const content = withoutChecksum(stored);
  return isLongKey(key) ? unwrapLongKey(content).value : content;
}

export function withoutChecksum(stored: Uint8Array): Uint8Array {
  return new Uint8Array(stored.buffer, stored.byteOffset, stored.length - CHECKSUM_BYTES);
}

export function isLongKey(key: Uint8Array): boolean {
  return key.length >= ENGINE_KEY_BYTES;
}

/** Returns the key under which LMDB stores `key`. */
export function engineKey(key: Uint8Array): Uint8Array {
  if (!isLongKey(key)) return key;
  const stored = new Uint8Array(ENGINE_KEY_BYTES);
  stored.set(key.subarray(0, LONG_KEY_PREFIX_BYTES));
  stored.set(createHash("sha256").update(key).digest(), LONG_KEY_PREFIX_BYTES);
  return stored;
}

/** Prepends the full key to the value of a long key. */
export function wrapLongKey(key: Uint8Array, value: Uint8Array): Uint8Array {
  const wrapped = new Uint8Array(4 + key.length + value.length);
  writeChecksum(wrapped, 0, key.length);
  wrapped.set(key, 4);
  wrapped.set(value, 4 + key.length);
  return wrapped;
}

/** Reverses wrapLongKey. The checksum must already have been verified. */
export function unwrapLongKey(wrapped: Uint8Array): { key: Uint8Array; value: Uint8Array } {
  const end = 4 + readChecksum(wrapped, 0);
  return { key: wrapped.subarray(4, end), value: wrapped.subarray(end) };
}

export function recordCorruption(options: {
  file: string;
  bucket: BucketName;
  key: Uint8Array;
  what?: string;
}): CorruptionError {
  const shown = bytesToHex(options.key.subarray(0, 64));
  return new CorruptionError(
    `the record of bucket ${options.bucket}, key 0x${shown} ${options.what ?? "does not match its checksum"}`,
    { file: options.file, offset: -1, key: Uint8Array.from(options.key) },
  );
}
