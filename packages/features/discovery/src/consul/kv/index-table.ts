/**
 * Keeps the index of an unchanged KV result across compactions.
 *
 * An index is a revision at which the store had exactly the returned keys. A compaction discards
 * deletions, so the store alone cannot prove that for a revision before the compaction. However, two
 * reads of the same ranges have the same result if they agree on the number of keys and on the newest
 * modification, so the second read can reuse the index of the first.
 *
 * That proves nothing about the revisions between the reads: another member may have served a key
 * that has since been deleted. A client therefore keeps its index only if a read has covered it.
 */

import { createHash } from "node:crypto";
import type { Interval } from "@kvorum/feature-kit";
import { MAX_KV_INDEX_SPANS, MAX_KV_INDEXES } from "../limits.ts";

export interface KeySummary {
  /** The last revision that is known to have modified or deleted a key. At least 1. */
  readonly newestChange: number;
  /** The number of existing keys, and their newest modification. */
  readonly liveCount: number;
  readonly liveRevision: number;
}

export interface KvRead extends KeySummary {
  /** The parts of the requested range that the caller may read. */
  readonly intervals: readonly Interval[];
  readonly revision: number;
  /** Deletions up to this revision may have been discarded. */
  readonly horizon: number;
}

/** The revisions from `first` to `last`, inclusive. */
interface Span {
  readonly first: number;
  last: number;
}

interface Entry extends Omit<KeySummary, "newestChange"> {
  readonly index: number;
  /** The revisions that are known to have had this result, least recently used first. */
  readonly spans: Span[];
}

export class IndexTable {
  /** Least recently used first. */
  readonly #entries = new Map<string, Entry>();

  /**
   * Records a read and returns its index.
   * @param clientIndex - the request's `?index`, or 0. It may come from another member.
   */
  indexOf(read: KvRead, clientIndex: number): number {
    const storeIndex = Math.max(read.newestChange, read.horizon);
    // A compaction has overtaken the scan, which may therefore have missed keys.
    if (read.horizon > read.revision) return storeIndex;
    const { index, spans } = this.#entryOf(read, storeIndex);
    const span = useSpan(spans, storeIndex);
    if (span === null) spans.push({ first: storeIndex, last: read.revision });
    else span.last = Math.max(span.last, read.revision);
    if (spans.length > MAX_KV_INDEX_SPANS) spans.shift();
    if (clientIndex <= index || clientIndex > storeIndex) return index;
    return useSpan(spans, clientIndex) === null ? storeIndex : clientIndex;
  }

  /** Returns the entry of the read's ranges, or a new one if their keys have changed. */
  #entryOf(
    { intervals, liveCount, liveRevision, newestChange }: KvRead,
    storeIndex: number,
  ): Entry {
    const key = digestOf(intervals);
    const known = this.#entries.get(key);
    const isUnchanged =
      known?.liveCount === liveCount &&
      known.liveRevision === liveRevision &&
      newestChange <= known.index;
    const entry = isUnchanged ? known : { index: storeIndex, liveCount, liveRevision, spans: [] };
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    if (this.#entries.size > MAX_KV_INDEXES)
      this.#entries.delete(this.#entries.keys().next().value!);
    return entry;
  }
}

/** Finds a span that contains `revision`, and marks it as the most recently used. */
function useSpan(spans: Span[], revision: number): Span | null {
  const at = spans.findIndex(({ first, last }) => first <= revision && revision <= last);
  if (at < 0) return null;
  spans.push(...spans.splice(at, 1));
  return spans.at(-1)!;
}

/** A digest makes the size of an entry independent of the length of its keys. */
function digestOf(intervals: readonly Interval[]): string {
  const hash = createHash("sha256");
  for (const { start, end } of intervals)
    hash
      .update(`${start.length},${end?.length},`)
      .update(start)
      .update(end ?? "");
  return hash.digest("base64");
}
