import { checkArgument, checkOptions, must, type Schema } from "@kvorum/base/options";
import { joinSignals } from "@kvorum/base/system";
import { ClientError, pause } from "@kvorum/transport";
import { checkedJsonCodec } from "../codecs.ts";
import type { Key } from "../keys.ts";
import { RENEWAL_RETRY_MS } from "../limits.ts";
import { signalRule } from "../schemas.ts";
import type { Store } from "../store.ts";
import { isPermanent } from "../transient-errors.ts";
import { checkRecipe } from "./schemas.ts";
import { soonAfterAbort } from "./soon-after-abort.ts";

const scheduleSchema: Schema = {
  options: { everyMs: must.positive },
  mistakes: [[["cron", "offsetMs", "startAt", "timezone"], "runs are due at multiples of everyMs"]],
};
const runSchema: Schema = { options: { signal: signalRule } };

/**
 * Runs a periodic task on at most one of many processes per interval. It tolerates clock skew
 * smaller than the interval. If a process crashes during a run, the run is not retried. Use a
 * `Queue` for work that must not be lost.
 */
export class Schedule {
  readonly #store: Store<number>;
  readonly #key: Key;
  readonly #everyMs: number;

  /**
   * Creates a schedule that is stored under the key `name`.
   *
   * @param options.everyMs - the interval in milliseconds. Runs are due at multiples of the
   *   interval since the Unix epoch.
   */
  constructor(store: Store<unknown>, name: Key, options: { readonly everyMs: number }) {
    checkRecipe("Schedule", store, name, options, scheduleSchema);
    checkArgument("new Schedule()", "everyMs", options.everyMs, must.positive);
    this.#store = store.retrying().values(checkedJsonCodec<number>("a number", Number.isFinite));
    this.#key = name;
    this.#everyMs = options.everyMs;
  }

  /**
   * Calls `work` for each scheduled run that this process claims, until `signal` is aborted. The
   * loop continues after an outage. Rejects if `work` throws or the server denies access.
   */
  async run(
    work: (due: Date) => void | Promise<void>,
    options: { readonly signal: AbortSignal },
  ): Promise<void> {
    checkArgument("Schedule.run()", "work", work, must.function);
    checkOptions("Schedule.run()", options, runSchema);
    const { signal } = options;
    const { clock, timers } = this.#store.ports;
    this.#store.warnIfNeverConnected();
    while (!signal.aborted) {
      const nowMs = clock.wallMs();
      const due = Math.floor(nowMs / this.#everyMs) * this.#everyMs;
      const outcome = await this.#takeUntilAborted(due, signal);
      if (outcome === "taken") await work(new Date(due));
      const leftMs = Math.max(1, due + this.#everyMs - clock.wallMs());
      const delayMs = outcome === "open" ? Math.min(RENEWAL_RETRY_MS, leftMs) : leftMs;
      const stopped = joinSignals(signal, this.#store.closing);
      await pause(delayMs, stopped.signal, timers).finally(stopped.part);
    }
  }

  /**
   * Like `#take()`, but returns when `signal` is aborted, without waiting for an unresponsive
   * server. If the claim succeeds after the abort, that run is skipped.
   */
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
   * Tries to claim the run that is scheduled for `due`. Returns "taken" in the one process that
   * claims it, and "open" if the outcome is unknown and the claim may be retried. The very first
   * call initializes the schedule and claims no run.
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
      // A write whose response was lost may have claimed the due time. Skipping the run is safer
      // than running it twice.
      return isWritten && error.outcome === "may have happened" ? "gone" : "open";
    }
  }
}
