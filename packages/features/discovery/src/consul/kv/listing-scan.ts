/** Walks the key index for a listing, without copying values. The generators run with `runSliced`. */

import {
  type Calls,
  checkReadable,
  type Interval,
  intersect,
  keyAfter,
  ofPrefix,
} from "@kvorum/feature-kit";
import { KV_ENTRY_OVERHEAD_BYTES } from "../limits.ts";

export interface Listing {
  /** The parts of the prefix that the caller may read, sorted and disjoint. */
  readonly intervals: readonly Interval[];
  readonly revision: number;
  readonly keysOnly: boolean;
  /** The length of the etcd prefix, in bytes. */
  readonly prefixLength: number;
  /** A latin1 string. Unless it is empty, a key that has it after the prefix is in a folder. */
  readonly separator: string;
}

export interface Page {
  /** The part of the listing that this page covers. */
  readonly listing: Listing;
  /** The intervals after this page. */
  readonly remaining: readonly Interval[];
  /** The number of keys and folders. */
  readonly count: number;
  readonly bytes: number;
  readonly hasFolders: boolean;
}

/**
 * Finds the first page of a listing. Its last key or folder is the one that exceeds `maxBytes`.
 * @param visit - receives each etcd key or folder as a latin1 string.
 * @throws Problem if the revision has been compacted or the request is canceled.
 */
export function* scanPage(
  calls: Calls,
  listing: Listing,
  maxBytes: number,
  visit?: (key: string) => void,
): Generator<void, Page> {
  const { intervals, revision, keysOnly, prefixLength, separator } = listing;
  let [count, bytes, hasFolders] = [0, 0, false];
  let start: Uint8Array = Buffer.alloc(0);
  const add = (key: string, valueBytes: number): Uint8Array | null => {
    const at = separator === "" ? -1 : key.indexOf(separator, prefixLength);
    const name = at < 0 ? key : key.slice(0, at + separator.length);
    visit?.(name);
    count++;
    bytes += KV_ENTRY_OVERHEAD_BYTES + name.length + valueBytes;
    hasFolders ||= at >= 0;
    if (at >= 0) return ofPrefix(Buffer.from(name, "latin1")).end;
    return bytes > maxBytes ? keyAfter(Buffer.from(key, "latin1")) : null;
  };
  // `start` carries over to the next interval, because a folder can span several of them.
  for (const interval of intervals) {
    while (bytes <= maxBytes) {
      const rest = intersect(interval, { start, end: null });
      if (rest === null) break;
      checkReadable(calls, revision);
      start = calls.host.replica.keys.visitLive(rest, { revision, keysOnly }, add) ?? interval.end!;
      yield;
    }
  }
  const within = (bounds: Interval) => intervals.flatMap((one) => intersect(one, bounds) ?? []);
  return {
    listing: { ...listing, intervals: within({ start: Buffer.alloc(0), end: start }) },
    remaining: within({ start, end: null }),
    count,
    bytes,
    hasFolders,
  };
}
