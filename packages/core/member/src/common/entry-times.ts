/**
 * Records when entries were appended, synced and applied, for request tracing. The times are kept
 * only when tracing is on. All are monotonic milliseconds.
 */

import { MAX_TIMED_APPENDS } from "./limits.ts";

export interface EntryPhases {
  /** When the entry was appended to the log's buffer. */
  readonly appendedMs: number;
  /**
   * When the entry became durable locally; null if it was committed by a majority without this
   * member.
   */
  readonly syncedMs: number | null;
  /** When the committed entry started to be applied. */
  readonly applyingMs: number;
}

/** Entries that were appended to the log together. */
interface Append {
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly appendedMs: number;
  syncedMs: number | null;
}

export class EntryTimes {
  /** The appends that contain unapplied entries, in the order in which they were written. */
  #appends: Append[] = [];
  #index = 0;
  #applyingMs = 0;

  appended(firstIndex: number, lastIndex: number, nowMs: number): void {
    // If nothing is committed for a long time, drop the oldest timings.
    if (this.#appends.length >= MAX_TIMED_APPENDS) this.#appends.splice(0, MAX_TIMED_APPENDS / 2);
    this.#appends.push({ firstIndex, lastIndex, appendedMs: nowMs, syncedMs: null });
  }

  /**
   * Captures the appends currently in the log's buffer. Call the returned function when those
   * appends have been synced.
   */
  syncing(): (nowMs: number) => void {
    const taken = this.#appends.filter(({ syncedMs }) => syncedMs === null);
    return (nowMs) => {
      for (const append of taken) append.syncedMs = nowMs;
    };
  }

  applying(index: number, nowMs: number): void {
    this.#index = index;
    this.#applyingMs = nowMs;
  }

  /**
   * Returns the timings of the entry being applied, or null if they are unknown. Call this method
   * only while the entry's waiter is being notified of the result.
   */
  current(): EntryPhases | null {
    // Another leader may have overwritten the entry, so use the latest append.
    for (let i = this.#appends.length - 1; i >= 0; i--) {
      const { firstIndex, lastIndex, appendedMs, syncedMs } = this.#appends[i]!;
      if (firstIndex <= this.#index && this.#index <= lastIndex) {
        return { appendedMs, syncedMs, applyingMs: this.#applyingMs };
      }
    }
    return null;
  }

  /** Drops the timings of entries up to `index`. */
  applied(index: number): void {
    let count = 0;
    while (count < this.#appends.length && this.#appends[count]!.lastIndex <= index) count++;
    if (count > 0) this.#appends.splice(0, count);
  }
}
