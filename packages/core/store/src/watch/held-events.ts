/**
 * Collects the events of consecutive revisions for the watchers of one view, so that each watcher
 * gets one delivery, which its sink accepts or rejects as a whole.
 */

import { HELD_BYTES } from "./watch-limits.ts";
import type { WatchBatch } from "./watcher.ts";

export class HeldEvents {
  readonly firstRevision: number;
  readonly #batches: WatchBatch[];
  #sizeBytes: number;

  constructor(first: WatchBatch) {
    this.firstRevision = first.revision;
    this.#batches = [first];
    this.#sizeBytes = first.events.length;
  }

  /** Appends the events of the next revision. Returns false if they do not fit. */
  add(batch: WatchBatch): boolean {
    if (this.#sizeBytes + batch.events.length > HELD_BYTES) return false;
    this.#batches.push(batch);
    this.#sizeBytes += batch.events.length;
    return true;
  }

  /** Returns all held events as one batch, with a part for each revision. */
  joined(): WatchBatch {
    const last = this.#batches[this.#batches.length - 1]!;
    if (this.#batches.length === 1) return last;
    const events = new Uint8Array(this.#sizeBytes);
    let offset = 0;
    let eventsCount = 0;
    const parts = this.#batches.map((batch) => {
      const start = offset;
      events.set(batch.events, start);
      offset += batch.events.length;
      eventsCount += batch.eventsCount;
      return { ...batch, events: events.subarray(start, offset) };
    });
    return { ...last, events, eventsCount, parts };
  }
}
