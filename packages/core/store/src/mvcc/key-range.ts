/** Interprets the key and range_end of a request (docs/spec/api.md 3.1). */

import type { KeyRange } from "./key-index.ts";

/**
 * Whether range_end is a single zero byte, which selects all keys greater than or equal to `key`.
 */
export function isOpenEnd(rangeEnd: Uint8Array): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0;
}

/** The smallest key greater than `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** An empty range_end selects the single key. */
export function requestedRange(key: Uint8Array, rangeEnd: Uint8Array): KeyRange {
  if (rangeEnd.length === 0) return { start: key, end: keyAfter(key) };
  return { start: key, end: isOpenEnd(rangeEnd) ? null : rangeEnd };
}
