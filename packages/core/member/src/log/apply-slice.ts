/**
 * Decides when the apply loop must yield. Reading the clock is expensive compared with applying a
 * small entry, so the clock is read only after several small entries or one large entry.
 */

import type { Clock } from "@kvorum/base";

/**
 * The clock is read after this many bytes. Each entry counts as its size plus ENTRY_BYTES, so the
 * clock is read at least once every eight entries.
 */
const BYTES_PER_CLOCK_READ = 8192;
const ENTRY_BYTES = 1024;

export class ApplySlice {
  readonly #clock: Clock;
  #deadlineMs = Number.POSITIVE_INFINITY;
  /** Size of the entries since the last clock read. */
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  begin(deadlineMs: number): void {
    this.#deadlineMs = deadlineMs;
    this.#bytes = 0;
  }

  /** Whether the next entry has to wait for another slice. */
  shouldYieldBefore(entryBytes: number): boolean {
    if (this.#bytes >= BYTES_PER_CLOCK_READ) {
      this.#bytes = 0;
      if (this.shouldYield()) return true;
    }
    this.#bytes += ENTRY_BYTES + entryBytes;
    return false;
  }

  /**
   * Reads the clock and returns whether the slice has expired. Called between the steps of a large
   * entry.
   */
  readonly shouldYield = (): boolean => this.#clock.monotonicMs() >= this.#deadlineMs;
}
