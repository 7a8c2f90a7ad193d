/**
 * The buckets of etcd's schema (docs/spec/disk-format.md 6), plus the `kvorum` bucket for
 * Kvorum-only data. This file also encodes revision keys, which consist of the main revision, `_`,
 * the sub revision, and a trailing `t` for a tombstone. Both revisions are 8-byte big-endian
 * integers.
 */

import { assert, readUint32, writeUint32 } from "@kvorum/base";
import { type BucketName, ETCD_BUCKETS } from "@kvorum/store";

export type { BucketName };

/**
 * The bucket names. etcd's buckets are in alphabetical order, which is the order that the snapshot
 * status hash uses. The `kvorum` bucket comes last.
 */
export const bucketNames: readonly BucketName[] = [...ETCD_BUCKETS, "kvorum"];

export const REVISION_KEY_BYTES = 17;
export const TOMBSTONE_KEY_BYTES = 18;
const UNDERSCORE = 0x5f;
const TOMBSTONE_MARK = 0x74;
const TWO_32 = 0x1_0000_0000;

/**
 * Writes a revision key into `target` and returns the key's length. `target` must be at least 18
 * bytes long.
 */
export function putRevisionKey(
  target: Uint8Array,
  main: number,
  sub: number,
  tombstone: boolean,
): number {
  putUint64(target, 0, main);
  target[8] = UNDERSCORE;
  putUint64(target, 9, sub);
  if (!tombstone) return REVISION_KEY_BYTES;
  target[17] = TOMBSTONE_MARK;
  return TOMBSTONE_KEY_BYTES;
}

/** Whether the bytes at offset `at` start with the key of the given revision. */
export function isRevisionKeyAt(words: DataView, at: number, main: number, sub: number): boolean {
  return (
    words.getUint32(at + 9) * TWO_32 + words.getUint32(at + 13) === sub &&
    words.getUint32(at) * TWO_32 + words.getUint32(at + 4) === main
  );
}

/** Returns the revision key in a newly allocated array. */
export function revisionKey(revision: {
  main: number;
  sub: number;
  tombstone: boolean;
}): Uint8Array {
  const key = new Uint8Array(revision.tombstone ? TOMBSTONE_KEY_BYTES : REVISION_KEY_BYTES);
  putRevisionKey(key, revision.main, revision.sub, revision.tombstone);
  return key;
}

/**
 * Returns whether the bytes are a well-formed revision key whose main and sub revisions are safe
 * integers.
 */
export function isRevisionKey(key: Uint8Array): boolean {
  const isTombstone = key.length === TOMBSTONE_KEY_BYTES && key[17] === TOMBSTONE_MARK;
  return (
    (key.length === REVISION_KEY_BYTES || isTombstone) &&
    key[8] === UNDERSCORE &&
    isSafeHigh(key, 0) &&
    isSafeHigh(key, 9)
  );
}

/** Writes an 8-byte big-endian integer. The value must be a non-negative safe integer. */
export function putUint64(target: Uint8Array, at: number, value: number): void {
  if (value < 0 || !Number.isSafeInteger(value)) assert(false, `counter ${value} is out of range`);
  writeUint32(target, at, Math.floor(value / TWO_32));
  writeUint32(target, at + 4, value >>> 0);
}

export function uint64Bytes(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  putUint64(bytes, 0, value);
  return bytes;
}

/** Reads an 8-byte big-endian integer. Values above 2^53 are rounded. */
export function readUint64(bytes: Uint8Array, at: number): number {
  return readUint32(bytes, at) * TWO_32 + readUint32(bytes, at + 4);
}

function isSafeHigh(bytes: Uint8Array, at: number): boolean {
  return bytes[at] === 0 && bytes[at + 1]! < 0x20;
}
