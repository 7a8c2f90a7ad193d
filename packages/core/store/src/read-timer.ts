/**
 * Ends a slice of reads that is waiting for the disk. Slices are sized for records in the page cache.
 * After a reboot or a defragmentation, each record can take a thousand times as long.
 */

import type { Backend } from "./backend-port.ts";

/** Several times as long as a slice of cached records takes. */
const MAX_SLICE_MS = 10;
/**
 * Reading the clock costs about as much as copying a cached record. The number of records between two
 * clock reads therefore doubles up to this limit, which bounds a slice that becomes slow part way.
 */
const MAX_RECORDS_PER_CLOCK_READ = 16;

export class ReadTimer {
  /** Whether the slice has taken too long. */
  isLate = false;
  readonly #nowMs: Backend["nowMs"];
  #records = 0;
  #nextClockRead = 1;
  #deadlineMs = 0;

  constructor({ nowMs }: Pick<Backend, "nowMs">) {
    this.#nowMs = nowMs;
  }

  /** Counts a record, and returns `isLate`. The slice starts with its first record. */
  count(): boolean {
    if (++this.#records < this.#nextClockRead || this.#nowMs === undefined) return this.isLate;
    this.#nextClockRead += Math.min(this.#records + 1, MAX_RECORDS_PER_CLOCK_READ);
    if (this.#records === 1) this.#deadlineMs = this.#nowMs() + MAX_SLICE_MS;
    else this.isLate = this.#nowMs() >= this.#deadlineMs;
    return this.isLate;
  }

  /** Starts the next slice. */
  reset(): void {
    this.isLate = false;
    this.#records = 0;
    this.#nextClockRead = 1;
  }
}
