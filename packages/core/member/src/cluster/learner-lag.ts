/**
 * Measures how far a learner is behind, in time. The learner requests a read index every second.
 * Once it has synced that index, it holds every write that was acknowledged before the request.
 * The measurement needs no synchronized clocks, and works with any leader, including Go etcd.
 */

import type { LogGate } from "@kvorum/storage";
import type { Reading } from "../common/interfaces.ts";

const PROBE_INTERVAL_MS = 1000;
/** A learner that is further behind than this many intervals is measured less precisely. */
const MAX_PENDING_PROBES = 600;

export class LearnerLag {
  readonly #reads: Pick<Reading, "afterReadIndex">;
  readonly #role: { readonly isLearner: boolean };
  readonly #afterSync: LogGate;
  /** The time of the newest request whose index has been applied and synced. */
  #confirmedMs = Number.NEGATIVE_INFINITY;
  #probedMs = Number.NEGATIVE_INFINITY;
  #pendingCount = 0;

  constructor(
    reads: Pick<Reading, "afterReadIndex">,
    role: { readonly isLearner: boolean },
    afterSync: LogGate,
  ) {
    this.#afterSync = afterSync;
    this.#reads = reads;
    this.#role = role;
  }

  /**
   * Returns an upper bound on the age of the oldest write that the learner lacks. The result is
   * Infinity until the first confirmation, and 0 on a voter.
   */
  lagMs(nowMs: number): number {
    return this.#role.isLearner ? nowMs - this.#confirmedMs : 0;
  }

  tick(nowMs: number): void {
    const isDue = this.#role.isLearner && nowMs - this.#probedMs >= PROBE_INTERVAL_MS;
    if (!isDue || this.#pendingCount >= MAX_PENDING_PROBES) return;
    this.#probedMs = nowMs;
    this.#pendingCount++;
    const finish = (isConfirmed: boolean): void => {
      this.#pendingCount--;
      // After a failure, the lag keeps growing.
      if (isConfirmed) this.#confirmedMs = Math.max(this.#confirmedMs, nowMs);
    };
    this.#reads.afterReadIndex((error) =>
      error === null ? this.#afterSync(finish) : finish(false),
    );
  }
}
