/** Cancellation that does not wait for an unresponsive server. */

import type { TimerHandle, Timers } from "@kvorum/base";
import { allowManyListeners, canceledError } from "@kvorum/transport";
import { CLEANUP_GRACE_MS } from "../limits.ts";

/**
 * Settles with the outcome of `work`. After the signal is aborted, `work` has CLEANUP_GRACE_MS to
 * clean up. If it takes longer, the returned promise rejects like a canceled call, and `work`
 * continues in the background. If `work` then still produces a result, that result is passed to
 * `drop`.
 */
export function soonAfterAbort<Result>(
  work: Promise<Result>,
  options: {
    readonly signal: AbortSignal;
    readonly timers: Timers;
    readonly drop: (result: Result) => Promise<void>;
  },
): Promise<Result> {
  const { signal, timers, drop } = options;
  allowManyListeners(signal);
  return new Promise((resolve, reject) => {
    let timer: TimerHandle | null = null;
    let isLeft = false;
    const onAbort = (): void => {
      timer = timers.after(CLEANUP_GRACE_MS, () => {
        isLeft = true;
        reject(canceledError(true));
      });
    };
    const settled = (): void => {
      timer?.cancel();
      signal.removeEventListener("abort", onAbort);
    };
    work.then(
      (result) => {
        settled();
        resolve(result);
        if (!isLeft) return;
        drop(result).catch(() => {
          // The result expires with its lease.
        });
      },
      (error: unknown) => {
        settled();
        reject(error);
      },
    );
    if (signal.aborted) onAbort();
    else signal.addEventListener("abort", onAbort, { once: true });
  });
}
