/** Converts monotonic times to the times that the wall clock showed, even if it has jumped since. */

import type { Clock } from "@kvorum/base";
import type { TimeInterval } from "@kvorum/feature-kit";

/** The two clocks are not read at the same instant, so smaller changes are not treated as jumps. */
const TOLERANCE_MS = 5;
const MAX_PERIODS = 64;

/** A period in which the wall clock may have been ahead of the monotonic clock by some offset. */
interface Period {
  readonly startMs: number;
  /** Infinity for the current period. It overlaps the next one, because a jump is noticed late. */
  endMs: number;
  readonly minOffsetMs: number;
  readonly maxOffsetMs: number;
}

export class WallClock {
  readonly #clock: Clock;
  readonly #periods: Period[] = [];
  #checkedMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.check();
  }

  /** Detects a jump since the last call. */
  check(): void {
    const nowMs = this.#clock.monotonicMs();
    const offsetMs = this.#clock.wallMs() - nowMs;
    const periods = this.#periods;
    const current = periods.at(-1);
    if (current === undefined || Math.abs(offsetMs - current.minOffsetMs) > TOLERANCE_MS) {
      if (current !== undefined) current.endMs = nowMs;
      const startMs = this.#checkedMs;
      periods.push({ startMs, endMs: Infinity, minOffsetMs: offsetMs, maxOffsetMs: offsetMs });
    }
    if (periods.length > MAX_PERIODS) {
      const [first, second] = periods as [Period, Period];
      periods.splice(0, 2, {
        startMs: first.startMs,
        endMs: second.endMs,
        minOffsetMs: Math.min(first.minOffsetMs, second.minOffsetMs),
        maxOffsetMs: Math.max(first.maxOffsetMs, second.maxOffsetMs),
      });
    }
    this.#checkedMs = nowMs;
  }

  /** Returns the interval of all times that the wall clock has shown since a monotonic time. */
  shownSince(sinceMs: number): TimeInterval {
    this.check();
    let earliestMs = Infinity;
    let latestMs = Math.ceil(this.#clock.wallMs());
    for (const { startMs, endMs, minOffsetMs, maxOffsetMs } of this.#periods) {
      if (endMs < sinceMs) continue;
      earliestMs = Math.min(earliestMs, Math.max(sinceMs, startMs) + minOffsetMs - TOLERANCE_MS);
      if (endMs < Infinity) latestMs = Math.max(latestMs, endMs + maxOffsetMs + TOLERANCE_MS);
    }
    return { earliestMs: Math.floor(earliestMs), latestMs: Math.ceil(latestMs) };
  }
}
