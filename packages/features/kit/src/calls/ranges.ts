/** Intervals of keys, and their conversion to the `key` and `range_end` fields of the v3 API. */

import { compareBytes, concatBytes, keyAfterPrefix } from "@kvorum/base";

/** The keys from `start` (inclusive) to `end` (exclusive). An `end` of null is unbounded. */
export interface Interval {
  readonly start: Uint8Array;
  readonly end: Uint8Array | null;
}

export interface KeyAndRangeEnd {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** The smallest key. As a `range_end`, it means that the range is unbounded. */
const ZERO = Uint8Array.of(0);

export const ALL_KEYS: Interval = { start: ZERO, end: null };

/** The smallest key that is greater than `key`. */
export const keyAfter = (key: Uint8Array): Uint8Array => concatBytes([key, ZERO]);

export const ofKey = (key: Uint8Array): Interval => ({ start: key, end: keyAfter(key) });

export function ofPrefix(prefix: Uint8Array): Interval {
  return { start: prefix.length === 0 ? ZERO : prefix, end: keyAfterPrefix(prefix) };
}

export function ofRequest({ key, rangeEnd }: KeyAndRangeEnd): Interval {
  if (rangeEnd.length === 0) return ofKey(key);
  return { start: key, end: compareBytes(rangeEnd, ZERO) === 0 ? null : rangeEnd };
}

export function toRequest({ start, end }: Interval): KeyAndRangeEnd {
  if (end === null) return { key: start, rangeEnd: ZERO };
  // Older members do not apply a single-key permission to the equivalent range.
  const isOneKey = compareBytes(end, keyAfter(start)) === 0;
  return { key: start, rangeEnd: isOneKey ? new Uint8Array(0) : end };
}

export function contains({ start, end }: Interval, key: Uint8Array): boolean {
  return compareBytes(start, key) <= 0 && (end === null || compareBytes(key, end) < 0);
}

/** Returns null if the intervals have no key in common. */
export function intersect(a: Interval, b: Interval): Interval | null {
  const start = compareBytes(a.start, b.start) >= 0 ? a.start : b.start;
  const end = compareEnds(a.end, b.end) <= 0 ? a.end : b.end;
  return end === null || compareBytes(start, end) < 0 ? { start, end } : null;
}

/** Sorts intervals, and joins those that overlap or touch. */
export function union(intervals: readonly Interval[]): Interval[] {
  const merged: Interval[] = [];
  for (const next of intervals.toSorted((a, b) => compareBytes(a.start, b.start))) {
    const last = merged.at(-1);
    if (last === undefined || compareEnds(last.end, next.start) < 0) merged.push(next);
    else if (compareEnds(last.end, next.end) < 0)
      merged[merged.length - 1] = { start: last.start, end: next.end };
  }
  return merged;
}

export interface Selection {
  readonly prefix?: Uint8Array | undefined;
  readonly from?: Uint8Array | undefined;
  readonly to?: Uint8Array | undefined;
}

/** Returns the keys that match every given bound, or null if no key can. An empty `to` is unbounded. */
export function select({ prefix, from, to }: Selection): Interval | null {
  const bounds = { start: from?.length ? from : ZERO, end: to?.length ? to : null };
  return intersect(prefix === undefined ? ALL_KEYS : ofPrefix(prefix), bounds);
}

function compareEnds(a: Uint8Array | null, b: Uint8Array | null): number {
  if (a === null || b === null) return Number(a === null) - Number(b === null);
  return compareBytes(a, b);
}
