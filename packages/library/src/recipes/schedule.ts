/** Work that is due again and again, and done by one process of many. */

import { ClientError, pause } from "@kvorum/client";
import type { Key } from "../keys.ts";
import { RENEWAL_RETRY_MS } from "../limits.ts";
import type { Store } from "../store.ts";
import { soonAfterAbort } from "./soon-after-abort.ts";
import { isPermanent } from "./transient-errors.ts";

/**
 * Guarantees: each due time is taken by one process at most, whoever's clock gets there first; clocks
 * that differ by less than the interval do no harm. A run whose process dies is not repeated: work
 * that must not be lost belongs into a Queue, which this can fill.
 */
export class Schedule {
  readonly #store: Store<number>;
  readonly #key: Key;
  readonly #everyMs: number;

  /** @param options.everyMs - due times are multiples of it since the Unix epoch. */
  constructor(store: Store<unknown>, name: Key, options: { readonly everyMs: number }) {
    if (!(options.everyMs > 0)) throw new TypeError("everyMs is a positive number");
    this.#store = store.json<number>();
    this.#key = name;
    this.#everyMs = options.everyMs;
  }

  /**
   * Runs the work for the due times that this process takes, until the signal is aborted. It outlasts
   * servers that are away or out of order for a while, and rejects where they refuse it.
   */
  async run(
    work: (due: Date) => void | Promise<void>,
    options: { readonly signal: AbortSignal },
  ): Promise<void> {
    const { signal } = options;
    const { clock, timers } = this.#store.ports;
    const ended = AbortSignal.any([signal, this.#store.closing]);
    while (!signal.aborted) {
      const nowMs = clock.wallMs();
      const due = Math.floor(nowMs / this.#everyMs) * this.#everyMs;
      const outcome = await this.#takeUntilAborted(due, signal);
      if (outcome === "taken") await work(new Date(due));
      const leftMs = Math.max(1, due + this.#everyMs - clock.wallMs());
      await pause(outcome === "open" ? Math.min(RENEWAL_RETRY_MS, leftMs) : leftMs, ended, timers);
    }
  }

  /** Who ends the schedule does not wait for a silent server; a run that was taken meanwhile is left out. */
  #takeUntilAborted(due: number, signal: AbortSignal): Promise<"taken" | "gone" | "open"> {
    const { timers } = this.#store.ports;
    const drop = (): Promise<void> => Promise.resolve();
    return soonAfterAbort(this.#take(due), { signal, timers, drop }).catch((error: unknown) => {
      if (signal.aborted && error instanceof ClientError && error.code === "ContextCanceled") {
        return "gone";
      }
      throw error;
    });
  }

  /**
   * "taken" for the one process that has this due time, "open" while no server can tell. The first one ever
   * starts the schedule.
   */
  async #take(due: number): Promise<"taken" | "gone" | "open"> {
    let isMine = false;
    let isWritten = false;
    try {
      await this.#store.update(this.#key, (last) => {
        isMine = last !== null && last < due;
        isWritten = last === null || isMine;
        return isWritten ? due : undefined;
      });
      return isMine ? "taken" : "gone";
    } catch (error) {
      if (!(error instanceof ClientError) || isPermanent(error)) throw error;
      // A write without an answer may have taken it, for nobody to run: it must not run twice.
      return isWritten && error.outcome === "may have happened" ? "gone" : "open";
    }
  }
}
