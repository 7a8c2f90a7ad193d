/** Key ranges as they appear in requests, and their equivalents as comparable string intervals. */

import { bytesToLatin1 } from "@kvorum/base";

/**
 * The keys from `key` (inclusive) to `rangeEnd` (exclusive). As in requests, a `rangeEnd` of ""
 * selects a single key and "\0" selects all keys from `key` onwards.
 */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** A key range as latin1 strings, which sort in byte order. */
export interface Interval {
  readonly start: string;
  /** Exclusive; null if unbounded. */
  readonly end: string | null;
}

export function intervalOf({ key, rangeEnd }: KeyRange): Interval {
  const start = bytesToLatin1(key);
  if (rangeEnd.length === 0) return { start, end: `${start}\0` };
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return { start, end: isOpen ? null : bytesToLatin1(rangeEnd) };
}

export function overlap(a: Interval, b: Interval): boolean {
  return (b.end === null || a.start < b.end) && (a.end === null || b.start < a.end);
}

export function contains({ start, end }: Interval, name: string): boolean {
  return name >= start && (end === null || name < end);
}
