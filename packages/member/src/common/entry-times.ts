/**
 * When entries reached this member's log, its disk and its store: for those who trace requests.
 * Without them nobody keeps these times. All are monotonic milliseconds.
 */

import { MAX_TIMED_APPENDS } from "./limits.ts";

export interface EntryPhases {
  /** The entry went into the log's buffer. */
  readonly appendedMs: number;
  /** It was durable on this disk; null where the majority was without this member. */
  readonly syncedMs: number | null;
  /** It was committed, and its turn to be applied had come. */
  readonly applyingMs: number;
}

/** Entries that went into the log together. */
interface Append {
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly appendedMs: number;
  syncedMs: number | null;
}

export class EntryTimes {
  /** Of entries that are not applied yet, in the order of writing. */
  #appends: Append[] = [];
  #index = 0;
  #applyingMs = 0;

  appended(firstIndex: number, lastIndex: number, nowMs: number): void {
    // The oldest ones lose their times where nothing is committed for long.
    if (this.#appends.length >= MAX_TIMED_APPENDS) this.#appends.splice(0, MAX_TIMED_APPENDS / 2);
    this.#appends.push({ firstIndex, lastIndex, appendedMs: nowMs, syncedMs: null });
  }

  /** What is in the log's buffer now; the sync that takes it calls the result when it is done. */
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

  /** Of the entry that is being applied, while its waiter is settled; null where they are unknown. */
  current(): EntryPhases | null {
    // An entry may have been written again, by another leader: the last time counts.
    for (let i = this.#appends.length - 1; i >= 0; i--) {
      const { firstIndex, lastIndex, appendedMs, syncedMs } = this.#appends[i]!;
      if (firstIndex <= this.#index && this.#index <= lastIndex) {
        return { appendedMs, syncedMs, applyingMs: this.#applyingMs };
      }
    }
    return null;
  }

  /** Forgets what is applied. */
  applied(index: number): void {
    let count = 0;
    while (count < this.#appends.length && this.#appends[count]!.lastIndex <= index) count++;
    if (count > 0) this.#appends.splice(0, count);
  }
}
