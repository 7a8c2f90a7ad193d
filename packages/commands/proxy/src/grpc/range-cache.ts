/**
 * A short-lived cache of Range responses for `serializable` reads. An entry is invalidated as soon
 * as a write to one of its keys passes through this proxy.
 */

import { BoundedMap, type Clock, OPEN_END, RangeIndex } from "@kvorum/base";
import { CACHED_RESPONSE_MS, MAX_CACHED_RANGES, MAX_CACHED_RESPONSE_BYTES } from "../limits.ts";
import { intervalOf, type KeyRange } from "./key-range.ts";

/** A range read. It is indexed while it is in flight, and then while its response is cached. */
export interface Read {
  readonly id: string;
  readonly start: string;
  readonly end: string;
  /** Null while the read is in flight. */
  bytes: Uint8Array | null;
  untilMs: number;
}

export class RangeCache {
  hitsCount = 0;
  missesCount = 0;
  readonly #clock: Clock;
  /** The reads with a cached response. */
  readonly #cached = new BoundedMap<string, Read>({
    maxCount: MAX_CACHED_RANGES,
    onEvict: (read) => this.#drop(read),
  });
  readonly #byRange = new RangeIndex<Set<Read>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#cached.size;
  }

  /** @param id - identifies identical requests from clients with the same permissions */
  get(id: string): Uint8Array | null {
    const read = this.#cached.get(id);
    if (read !== undefined && read.untilMs > this.#clock.monotonicMs()) {
      this.hitsCount++;
      return read.bytes;
    }
    if (read !== undefined) this.#drop(read);
    this.missesCount++;
    return null;
  }

  /** Registers an in-flight read. The caller must call `finish` afterwards. */
  begin(id: string, range: KeyRange): Read {
    const { start, end } = intervalOf(range);
    const read = { id, start, end: end ?? OPEN_END, bytes: null, untilMs: 0 };
    const reads = this.#byRange.find(start, read.end);
    if (reads === undefined) this.#byRange.insert(start, read.end, new Set([read]));
    else reads.add(read);
    return read;
  }

  /**
   * Caches the response, unless a write has invalidated the read.
   *
   * @param bytes - the response; null if the read failed
   */
  finish(read: Read, bytes: Uint8Array | null): void {
    if (!this.#byRange.find(read.start, read.end)?.has(read)) return;
    if (bytes === null || bytes.length > MAX_CACHED_RESPONSE_BYTES) {
      this.#drop(read);
      return;
    }
    const older = this.#cached.get(read.id);
    if (older !== undefined) this.#drop(older);
    read.bytes = bytes;
    read.untilMs = this.#clock.monotonicMs() + CACHED_RESPONSE_MS;
    this.#cached.set(read.id, read);
  }

  /**
   * Invalidates the reads that overlap a written range. Call after the write's response arrives,
   * because reads may return old values until then.
   */
  invalidate(range: KeyRange): void {
    if (this.#byRange.size === 0) return;
    const { start, end } = intervalOf(range);
    const overlapping: Set<Read>[] = [];
    this.#byRange.collectOverlapping(start, end ?? OPEN_END, overlapping);
    for (const reads of overlapping) for (const read of reads) this.#drop(read);
  }

  clear(): void {
    this.#cached.clear();
    this.#byRange.clear();
  }

  #drop(read: Read): void {
    if (read.bytes !== null) this.#cached.delete(read.id);
    const reads = this.#byRange.find(read.start, read.end)!;
    reads.delete(read);
    if (reads.size === 0) this.#byRange.remove(read.start, read.end);
  }
}
