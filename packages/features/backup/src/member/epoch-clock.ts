/**
 * Reads the wall clock, and divides its readings into epochs. A new epoch starts when the clock
 * jumps, the process is suspended or the member falls behind the cluster. Within an epoch, the member
 * has therefore observed each write at about the time that it was made.
 */

import {
  CLOCK_TOLERANCE_MS,
  MAX_CLOCK_DIFFERENCE_MS,
  MEMBER_LAG_MS,
} from "@kvorum/archive/settings";
import type { ExtensionHost } from "@kvorum/server/extension";

type Host = Pick<ExtensionHost, "clock" | "replica">;

export class EpochClock {
  readonly #host: Host;
  #last = { timeMs: 0, monotonicMs: Number.NEGATIVE_INFINITY };
  /** An epoch is identified by the time at which it started. */
  #epoch = 0;
  /** The last monotonic time at which the cluster had no write that the member still lacks. */
  #caughtUpMs = Number.NEGATIVE_INFINITY;

  constructor(host: Host) {
    this.#host = host;
  }

  /** Contact with the leader is not enough, because a member that is catching up has it too. */
  get isCurrent(): boolean {
    return this.#host.clock.monotonicMs() - this.#caughtUpMs <= MEMBER_LAG_MS;
  }

  /** Waits until the member has applied all committed entries. Call it every CLOCK_SAMPLE_MS. */
  async catchUp(): Promise<Error | null> {
    const startMs = this.#host.clock.monotonicMs();
    const error = await this.#host.replica.readIndex();
    // Ends the epoch if the wait was long.
    this.read();
    if (error === null) this.#caughtUpMs = Math.max(this.#caughtUpMs, startMs);
    return error;
  }

  /** The epoch is 0 while the member may be behind. */
  read(): {
    readonly timeMs: number;
    readonly clockEpoch: number;
    readonly peerOffsetsMs?: readonly number[];
  } {
    const { clock } = this.#host;
    const now = { timeMs: clock.wallMs(), monotonicMs: clock.monotonicMs() };
    const elapsedMs = now.monotonicMs - this.#last.monotonicMs;
    const hasJumped = Math.abs(now.timeMs - this.#last.timeMs - elapsedMs) > CLOCK_TOLERANCE_MS;
    if (!this.isCurrent) this.#epoch = 0;
    else if (hasJumped || this.#epoch === 0) this.#epoch = now.timeMs;
    this.#last = now;
    const offsetsMs = this.#host.replica.clockOffsetsMs;
    const peerOffsetsMs = [Math.min(0, ...offsetsMs), Math.max(0, ...offsetsMs)]
      .filter((offsetMs) => Math.abs(offsetMs) > MAX_CLOCK_DIFFERENCE_MS)
      .map(Math.round);
    const reading = { timeMs: now.timeMs, clockEpoch: this.#epoch };
    return peerOffsetsMs.length === 0 ? reading : { ...reading, peerOffsetsMs };
  }
}
