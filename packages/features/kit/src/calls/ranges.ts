/** Intervals of keys, and their conversion to the `key` and `range_end` fields of the v3 API. */

import { compareBytes, concatBytes, EMPTY_BYTES, keyAfterPrefix } from "@kvorum/base";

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
  const isOneKey = end.length === start.length + 1 && compareBytes(end, keyAfter(start)) === 0;
  return { key: start, rangeEnd: isOneKey ? EMPTY_BYTES : end };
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

/** Returns the position of the first of the sorted, disjoint `intervals` that ends after `key`. */
function firstEndingAfter(intervals: readonly Interval[], key: Uint8Array): number {
  let [low, high] = [0, intervals.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareEnds(intervals[middle]!.end, key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Whether one of the sorted, disjoint `intervals` contains `key`. */
export function someContains(intervals: readonly Interval[], key: Uint8Array): boolean {
  const candidate = intervals[firstEndingAfter(intervals, key)];
  return candidate !== undefined && compareBytes(candidate.start, key) <= 0;
}

/** Whether one of the sorted, disjoint `intervals` contains all of `inner`. */
export function someCovers(intervals: readonly Interval[], inner: Interval): boolean {
  const candidate = intervals[firstEndingAfter(intervals, inner.start)];
  return (
    candidate !== undefined &&
    compareBytes(candidate.start, inner.start) <= 0 &&
    compareEnds(inner.end, candidate.end) <= 0
  );
}

/** Returns the parts of the sorted, disjoint `intervals` that are within `bounds`. */
export function partsWithin(intervals: readonly Interval[], bounds: Interval): Interval[] {
  const parts: Interval[] = [];
  for (let at = firstEndingAfter(intervals, bounds.start); at < intervals.length; at++) {
    const interval = intervals[at]!;
    if (compareEnds(bounds.end, interval.start) <= 0) break;
    const part = intersect(interval, bounds);
    if (part !== null) parts.push(part);
  }
  return parts;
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
