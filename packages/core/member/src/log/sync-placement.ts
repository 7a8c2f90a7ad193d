/**
 * Chooses whether a sole voter syncs its log on the main thread or in the thread pool.
 * docs/decisions/0004.
 */

import type { Clock } from "@kvorum/base";
import { MAX_HOLD_MS, SYNC_IN_POOL_MS, SYNC_INLINE_LIMIT_MS } from "../common/limits.ts";

/** Weight of the newest measurement in the running mean. */
const MEAN_WEIGHT = 0.05;

export class SyncPlacement {
  /** Whether the next sync may run on the member's thread. */
  isInline = true;
  readonly #clock: Clock;
  #meanMs = 0;
  #inPoolUntilMs: number | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  measured(durationMs: number, wasInline: boolean): void {
    this.#meanMs += MEAN_WEIGHT * (durationMs - this.#meanMs);
    if (wasInline && durationMs > MAX_HOLD_MS) {
      this.#inPoolUntilMs = this.#clock.monotonicMs() + SYNC_IN_POOL_MS;
    } else if (this.#inPoolUntilMs !== null && this.#clock.monotonicMs() >= this.#inPoolUntilMs) {
      this.#inPoolUntilMs = null;
    }
    this.isInline = this.#inPoolUntilMs === null && this.#meanMs <= SYNC_INLINE_LIMIT_MS;
  }
}
