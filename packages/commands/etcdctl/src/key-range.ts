/**
 * Key range helpers. A range is [key, end). If the end is a single zero byte, the range is
 * unbounded.
 */

import { prefixEnd } from "@kvorum/base";

export interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

const ZERO = Uint8Array.of(0);

/** Returns the range of `--from-key`. An empty key selects the whole keyspace. */
export function rangeFrom(key: Uint8Array): KeyRange {
  return { key: key.length === 0 ? ZERO : key, rangeEnd: ZERO };
}

/** Returns the range of `--prefix`. An empty prefix selects the whole keyspace. */
export function prefixRange(prefix: Uint8Array): KeyRange {
  return prefix.length === 0 ? rangeFrom(prefix) : { key: prefix, rangeEnd: prefixEnd(prefix) };
}
