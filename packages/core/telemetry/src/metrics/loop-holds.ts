/**
 * Records how long the event loop was blocked, and why. Code that does a lot of work without
 * yielding reports its own duration. Unreported blocking is detected by a timer that fires late
 * (the server's loop-watch.ts).
 */

import type { Gauge, Histogram, Labelled } from "./instruments.ts";

const HOLD_CAUSES = [
  /** Committed entries were applied. */
  "apply",
  /** A range was read and its response built. */
  "range",
  /** A time slice of compaction, hashing or another long-running job. */
  "job",
  /** The WAL was synced on the event loop. */
  "wal_fsync",
  "garbage_collection",
  /** The CPUs were busy with other work. */
  "no_processor",
  "other",
] as const;

export type HoldCause = (typeof HOLD_CAUSES)[number];

/**
 * If the event loop is blocked for less than this time, the delay is harmless and is not recorded.
 */
export const NOTABLE_HOLD_MS = 10;

export class LoopHolds {
  /** Total duration recorded so far. */
  notedMs = 0;
  readonly #durations: Labelled<Histogram>;
  readonly #longest: Labelled<Gauge>;

  /** Both metrics are labelled by cause and measured in seconds. */
  constructor(durations: Labelled<Histogram>, longest: Labelled<Gauge>) {
    this.#durations = durations;
    this.#longest = longest;
    // Without these series, a member that never stalled would look like one that is not scraped.
    for (const cause of HOLD_CAUSES) {
      longest.child(cause);
      durations.child(cause);
    }
  }

  note(cause: HoldCause, durationMs: number): void {
    if (durationMs < NOTABLE_HOLD_MS) return;
    this.notedMs += durationMs;
    const seconds = durationMs / 1000;
    this.#durations.child(cause).observe(seconds);
    const longest = this.#longest.child(cause);
    if (seconds > longest.value) longest.set(seconds);
  }
}
