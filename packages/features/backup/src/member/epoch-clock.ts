/**
 * Reads the wall clock, and divides its readings into epochs. A new epoch starts when the clock
 * jumps, the process is suspended or the member loses contact with the leader. Within an epoch, the
 * member has therefore observed each write at about the time that it was made.
 */

import type { ExtensionHost } from "@kvorum/server-core/extension";
import { CLOCK_TOLERANCE_MS } from "../limits.ts";
import { CLOCK_SAMPLE_MS, MAX_SILENCE_MS } from "./limits.ts";

type Host = Pick<ExtensionHost, "clock" | "config" | "replica">;

export class EpochClock {
  readonly #host: Host;
  #last = { timeMs: 0, monotonicMs: Number.NEGATIVE_INFINITY };
  /** An epoch is identified by the time at which it started. */
  #epoch = 0;

  constructor(host: Host) {
    this.#host = host;
  }

  get isInContact(): boolean {
    const { config, replica } = this.#host;
    return replica.leaderSilenceMs <= MAX_SILENCE_MS + 2 * config.heartbeatIntervalMs;
  }

  /** Call it at least every CLOCK_SAMPLE_MS. */
  read(): { readonly timeMs: number; readonly clockEpoch: number } {
    const { clock } = this.#host;
    const now = { timeMs: clock.wallMs(), monotonicMs: clock.monotonicMs() };
    const elapsedMs = now.monotonicMs - this.#last.monotonicMs;
    const hasJumped = Math.abs(now.timeMs - this.#last.timeMs - elapsedMs) > CLOCK_TOLERANCE_MS;
    if (hasJumped || elapsedMs > CLOCK_SAMPLE_MS + MAX_SILENCE_MS || !this.isInContact) {
      this.#epoch = now.timeMs;
    }
    this.#last = now;
    return { timeMs: now.timeMs, clockEpoch: this.#epoch };
  }
}
