/**
 * Slowly reads all records of a large store, to detect corruption in records that no client reads.
 * In a smaller store, every compaction reads them. A corrupt record stops the member.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import type { Store } from "@kvorum/store";

/** The delay before the first pass, and between checks of whether the store has become large. */
const START_DELAY_MS = 60_000;
const PASS_DELAY_MS = 3_600_000;
/** The delay between slices, which limits a pass to about 25 MB/s. */
const SLICE_DELAY_MS = 10;

export interface RecordScrubOptions {
  readonly store: Pick<Store, "isLarge">;
  /** Starts a pass, which yields after each slice. */
  readonly newPass: () => Iterator<void, void>;
  readonly timers: Timers;
  readonly guarded: (action: () => void) => void;
}

export class RecordScrub {
  readonly #options: RecordScrubOptions;
  #timer: TimerHandle | null = null;

  constructor(options: RecordScrubOptions) {
    this.#options = options;
  }

  start(delayMs: number = START_DELAY_MS): void {
    this.#after(delayMs, () => {
      const { store, newPass } = this.#options;
      if (store.isLarge) this.#verify(newPass());
      else this.start();
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** Abandons the current pass. Call after the store has been replaced. */
  restart(): void {
    if (this.#timer === null) return;
    this.stop();
    this.start();
  }

  #verify(pass: Iterator<void, void>): void {
    if (pass.next().done === true) this.start(PASS_DELAY_MS);
    else this.#after(SLICE_DELAY_MS, () => this.#verify(pass));
  }

  #after(delayMs: number, action: () => void): void {
    const { timers, guarded } = this.#options;
    this.#timer = timers.after(delayMs, () => guarded(action));
  }
}
