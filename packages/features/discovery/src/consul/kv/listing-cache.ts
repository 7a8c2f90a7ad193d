/**
 * Keeps encoded listings for further reads. Two reads of the same intervals have the same keys if they
 * agree on the number of keys and on the newest modification; see index-table.ts. The intervals are
 * those that the caller may read, so callers with the same permissions share a listing.
 */

import { BoundedMap } from "@kvorum/base";
import { MAX_CACHED_RESULTS } from "../limits.ts";
import { idOfIntervals, type KeySummary } from "./index-table.ts";
import type { Listing } from "./listing-scan.ts";

export interface EncodedListing {
  readonly json: Uint8Array;
  /** The number of keys and folders, and their size before encoding. */
  readonly count: number;
  readonly bytes: number;
}

interface Entry {
  readonly version: string;
  /** Null if the listing was streamed or empty, or if its request failed. Never rejects. */
  readonly encoded: Promise<EncodedListing | null>;
}

/** The place of one listing in the cache. */
export interface ListingSlot {
  /** The result of an earlier read, which may still be running. */
  readonly earlier: Entry["encoded"] | null;
  /** Registers a read. The caller must call the returned function, even if the read fails. */
  start(): (encoded: EncodedListing | null) => void;
}

export class ListingCache {
  readonly #entries: BoundedMap<string, Entry>;

  constructor(maxBytes: number) {
    this.#entries = new BoundedMap({ maxCount: MAX_CACHED_RESULTS, maxBytes });
  }

  slotOf(
    listing: Listing,
    { liveCount, liveRevision }: KeySummary,
    isPretty: boolean,
  ): ListingSlot {
    const { intervals, keysOnly, prefixLength, separator } = listing;
    const format = JSON.stringify([keysOnly, isPretty, prefixLength, separator]);
    const key = format + idOfIntervals(intervals);
    const version = `${liveCount},${liveRevision}`;
    const known = this.#entries.get(key);
    const start: ListingSlot["start"] = () => {
      const { promise, resolve } = Promise.withResolvers<EncodedListing | null>();
      const entry = { version, encoded: promise };
      this.#entries.set(key, entry, key.length);
      return (encoded) => {
        resolve(encoded);
        if (this.#entries.get(key) !== entry) return;
        if (encoded === null) this.#entries.delete(key);
        else this.#entries.set(key, entry, key.length + encoded.json.length);
      };
    };
    return { earlier: known?.version === version ? known.encoded : null, start };
  }
}
