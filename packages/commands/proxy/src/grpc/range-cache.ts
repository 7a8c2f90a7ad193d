/**
 * A short-lived cache of Range responses for `serializable` reads. An entry is invalidated as soon
 * as a write to one of its keys passes through this proxy.
 */

import type { Clock } from "@kvorum/base";
import { CACHED_RESPONSE_MS, MAX_CACHED_RANGES, MAX_CACHED_RESPONSE_BYTES } from "../limits.ts";
import { type Interval, intervalOf, type KeyRange, overlap } from "./key-range.ts";

interface CachedResponse extends Interval {
  readonly bytes: Uint8Array;
  readonly untilMs: number;
}

/**
 * An in-flight range read. A concurrent write marks it as outdated, so that its response is not
 * cached.
 */
export interface PendingRead extends Interval {
  readonly id: string;
  isOutdated: boolean;
}

export class RangeCache {
  hitsCount = 0;
  missesCount = 0;
  readonly #clock: Clock;
  /** In LRU order. */
  readonly #responses = new Map<string, CachedResponse>();
  readonly #reads = new Set<PendingRead>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#responses.size;
  }

  /** @param id - identifies identical requests from clients with the same permissions */
  get(id: string): Uint8Array | null {
    const response = this.#responses.get(id);
    if (response !== undefined) {
      this.#responses.delete(id);
      if (response.untilMs > this.#clock.monotonicMs()) {
        this.#responses.set(id, response);
        this.hitsCount++;
        return response.bytes;
      }
    }
    this.missesCount++;
    return null;
  }

  /** Registers an in-flight read. The caller must call `finish` afterwards. */
  begin(id: string, range: KeyRange): PendingRead {
    const read = { id, ...intervalOf(range), isOutdated: false };
    this.#reads.add(read);
    return read;
  }

  /** @param bytes - the response; null if the read failed */
  finish(read: PendingRead, bytes: Uint8Array | null): void {
    this.#reads.delete(read);
    if (bytes === null || read.isOutdated || bytes.length > MAX_CACHED_RESPONSE_BYTES) return;
    const { id, start, end } = read;
    this.#responses.delete(id);
    this.#responses.set(id, {
      start,
      end,
      bytes,
      untilMs: this.#clock.monotonicMs() + CACHED_RESPONSE_MS,
    });
    if (this.#responses.size <= MAX_CACHED_RANGES) return;
    for (const oldest of this.#responses.keys()) {
      this.#responses.delete(oldest);
      return;
    }
  }

  /**
   * Invalidates the cached responses that overlap a written range. Call after the write's response
   * arrives, because reads may return old values until then.
   */
  invalidate(range: KeyRange): void {
    if (this.#responses.size === 0 && this.#reads.size === 0) return;
    const written = intervalOf(range);
    for (const [id, response] of this.#responses) {
      if (overlap(response, written)) this.#responses.delete(id);
    }
    for (const read of this.#reads) if (overlap(read, written)) read.isOutdated = true;
  }

  clear(): void {
    this.#responses.clear();
    for (const read of this.#reads) read.isOutdated = true;
  }
}
