/**
 * Shares one login among all calls that wait for it. Each caller waits with its own deadline and
 * signal. The login continues as long as any caller is waiting, and is aborted when the last caller
 * stops waiting.
 */

import type { TimerHandle, Timers } from "@kvorum/base";

/** Why a caller stopped waiting. */
export type AbortReason = "deadline" | "canceled";

/** The abort reason of the login's signal when the last caller's deadline expired. */
export const LAST_DEADLINE = Symbol("the deadline of the last caller has passed");

interface Run {
  readonly stop: AbortController;
  readonly done: Promise<void>;
  waitingCount: number;
}

export class SharedLogin {
  readonly #logIn: (signal: AbortSignal) => Promise<void>;
  readonly #timers: Timers;
  #run: Run | null = null;

  constructor(options: { logIn: (signal: AbortSignal) => Promise<void>; timers: Timers }) {
    this.#logIn = options.logIn;
    this.#timers = options.timers;
  }

  /**
   * Waits for the login in progress, or starts a new login. Resolves with null if the login
   * succeeds, and rejects with the login's error if it fails. If this caller is the last to stop
   * waiting, the login is aborted and the promise rejects with the resulting error.
   */
  wait(options: {
    timeoutMs: number | null;
    signal: AbortSignal | null;
  }): Promise<AbortReason | null> {
    const { timeoutMs, signal } = options;
    if (signal?.aborted) return Promise.resolve("canceled");
    this.#run ??= this.#begin();
    const run = this.#run;
    run.waitingCount++;
    return new Promise((resolve, reject) => {
      let timer: TimerHandle | null = null;
      const stopWaiting = () => {
        timer?.cancel();
        signal?.removeEventListener("abort", onAbort);
      };
      const abort = (why: AbortReason) => {
        stopWaiting();
        if (--run.waitingCount > 0) {
          resolve(why);
          return;
        }
        // Later callers need a new login, not the aborted one.
        if (this.#run === run) this.#run = null;
        run.stop.abort(why === "deadline" ? LAST_DEADLINE : undefined);
      };
      const onAbort = () => abort("canceled");
      if (timeoutMs !== null) timer = this.#timers.after(timeoutMs, () => abort("deadline"));
      signal?.addEventListener("abort", onAbort, { once: true });
      run.done.finally(stopWaiting).then(() => resolve(null), reject);
    });
  }

  #begin(): Run {
    const stop = new AbortController();
    const done = this.#logIn(stop.signal).finally(() => {
      if (this.#run === run) this.#run = null;
    });
    const run: Run = { stop, done, waitingCount: 0 };
    return run;
  }
}
