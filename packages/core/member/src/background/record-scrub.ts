/**
 * Slowly reads all records of a large store, to detect corruption in records that no client reads.
 * In a smaller store, every compaction reads them. A corrupt record stops the member.
 */

import type { Clock } from "@kvorum/base";
import type { Store } from "@kvorum/store";
import { PacedTask, type PacedTaskOptions } from "./paced-task.ts";

/** The delay before the first pass, and between checks of whether the store has become large. */
const START_DELAY_MS = 60_000;
const PASS_DELAY_MS = 3_600_000;
/** The delay between slices, which limits a pass to about 25 MB/s. */
const SLICE_DELAY_MS = 10;
/** A slice that waited for the disk is followed by a delay of this multiple of its duration. */
const SLOW_SLICE_DELAYS = 2;

export interface RecordScrubOptions extends PacedTaskOptions {
  readonly clock: Clock;
  readonly store: Pick<Store, "isLarge">;
  /** Starts a pass, which yields after each slice. */
  readonly newPass: () => Iterator<void, void>;
}

export class RecordScrub {
  readonly #options: RecordScrubOptions;
  readonly #task: PacedTask;

  constructor(options: RecordScrubOptions) {
    this.#options = options;
    this.#task = new PacedTask("background", options);
  }

  start(delayMs: number = START_DELAY_MS): void {
    this.#task.schedule(() => {
      const { store, newPass } = this.#options;
      if (store.isLarge) this.#verify(newPass());
      else this.start();
    }, delayMs);
  }

  stop(): void {
    this.#task.stop();
  }

  /** Abandons the current pass. Call after the store has been replaced. */
  restart(): void {
    if (this.#task.isPending) this.start();
  }

  #verify(pass: Iterator<void, void>): void {
    const { clock } = this.#options;
    const startMs = clock.monotonicMs();
    if (pass.next().done === true) {
      this.start(PASS_DELAY_MS);
      return;
    }
    const delayMs = Math.max(SLICE_DELAY_MS, SLOW_SLICE_DELAYS * (clock.monotonicMs() - startMs));
    this.#task.schedule(() => this.#verify(pass), delayMs);
  }
}
