/**
 * Counts the time for which an archive has had a working writer. Each writer continues from the
 * highest value in the archive and advances it with its monotonic clock. The values therefore order
 * the objects and give a lower bound on their age, whatever the wall clocks show.
 */

import type { Chain } from "@kvorum/archive";
import type { Clock } from "@kvorum/base";
import { HEARTBEAT_INTERVALS } from "../limits.ts";

export class ArchiveClock {
  readonly #clock: Clock;
  /**
   * The clock stops this far past the archive's highest value. That bounds the difference between a
   * writer that has kept running during an outage and one that has just read the archive.
   */
  readonly #maxLeadMs: number;
  #base = { valueMs: 0, monotonicMs: 0, limitMs: 0 };

  constructor(clock: Clock, segmentIntervalMs: number) {
    this.#clock = clock;
    this.#maxLeadMs = (HEARTBEAT_INTERVALS + 1) * segmentIntervalMs;
  }

  get nowMs(): number {
    const { valueMs, monotonicMs, limitMs } = this.#base;
    return Math.min(limitMs, Math.round(valueMs + this.#clock.monotonicMs() - monotonicMs));
  }

  /** Notes that the archive contains `valueMs`, and advances the clock past it. */
  recorded(valueMs = 0): void {
    this.#base = {
      valueMs: Math.max(this.nowMs, valueMs + 1),
      monotonicMs: this.#clock.monotonicMs(),
      limitMs: Math.max(this.#base.limitMs, valueMs + this.#maxLeadMs),
    };
  }

  observe(chains: readonly Chain[]): void {
    const points = chains.flatMap(({ fulls, end, heartbeat }) => [...fulls, end, heartbeat]);
    this.recorded(Math.max(0, ...points.map((point) => point?.archiveClockMs ?? 0)));
  }

  /** Like `observe`, but discards time that was counted for objects which have since vanished. */
  restart(chains: readonly Chain[]): void {
    // An empty listing may come from a missing mount.
    if (chains.length > 0) this.#base = { valueMs: 0, monotonicMs: 0, limitMs: 0 };
    this.observe(chains);
  }
}
