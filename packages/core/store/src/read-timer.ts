/**
 * Ends a slice of reads that is waiting for the disk. Slices are sized for records in the page cache.
 * After a reboot or a defragmentation, each record can take a thousand times as long.
 */

import type { Backend } from "./backend-port.ts";

/** Several times as long as a slice of cached records takes. */
const MAX_SLICE_MS = 10;
const RECORDS_PER_CLOCK_READ = 3;

export class ReadTimer {
  /** Whether the slice has taken too long. */
  isLate = false;
  readonly #nowMs: Backend["nowMs"];
  #records = 0;
  #deadlineMs = 0;

  constructor({ nowMs }: Pick<Backend, "nowMs">) {
    this.#nowMs = nowMs;
  }

  /** Counts a record, and returns `isLate`. The slice starts with its first record. */
  count(): boolean {
    if (this.#nowMs === undefined || this.#records++ % RECORDS_PER_CLOCK_READ !== 0) {
      return this.isLate;
    }
    if (this.#records === 1) this.#deadlineMs = this.#nowMs() + MAX_SLICE_MS;
    else this.isLate = this.#nowMs() >= this.#deadlineMs;
    return this.isLate;
  }

  /** Starts the next slice. */
  reset(): void {
    this.isLate = false;
    this.#records = 0;
  }
}
