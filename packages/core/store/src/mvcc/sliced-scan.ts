/** Incremental scans. The store may change between slices. */

import type { Backend, BucketName } from "../backend-port.ts";
import { ReadTimer } from "../read-timer.ts";
import { HASH_SLICE_BYTES, HASH_SLICE_RECORDS } from "./limits.ts";

/**
 * Visits all of `start <= key < end`, like `Backend.scan`. If more records remain, yields after
 * every HASH_SLICE_RECORDS records or HASH_SLICE_BYTES bytes of values, or earlier if the reads wait
 * for the disk. A write made between slices is visited only if the scan has not yet passed the written key.
 */
export function* scanInSlices(
  backend: Backend,
  bucket: BucketName,
  range: { readonly start: Uint8Array; readonly end: Uint8Array | null },
  visit: (key: Uint8Array, value: Uint8Array) => void,
): Generator<void, void> {
  let next = scanSlice(backend, bucket, range, visit);
  while (next !== null) {
    yield;
    next = scanSlice(backend, bucket, { start: next, end: range.end }, visit);
  }
}

/** Visits the first slice of a range. Returns the start of the next slice, or null if none remains. */
export function scanSlice(
  backend: Backend,
  bucket: BucketName,
  range: { readonly start: Uint8Array; readonly end: Uint8Array | null },
  visit: (key: Uint8Array, value: Uint8Array) => void,
): Uint8Array | null {
  let next: Uint8Array | null = null;
  let records = 0;
  let bytes = 0;
  const timer = new ReadTimer(backend);
  backend.scan(bucket, range, (key, value) => {
    if (records === HASH_SLICE_RECORDS || bytes >= HASH_SLICE_BYTES || timer.count()) {
      next = key.slice();
      return false;
    }
    records++;
    bytes += value.length;
    visit(key, value);
    return true;
  });
  return next;
}
