/** Giving up without waiting for a server that may be silent. */

import type { TimerHandle, Timers } from "@kvorum/base";
import { allowManyListeners, canceledError } from "@kvorum/client";
import { CLEANUP_GRACE_MS } from "../limits.ts";

/**
 * Settles as the work does. Once the signal is aborted the work has a moment to clean up; then this rejects
 * as a canceled call does, and the work goes on by itself. What it still yields is dropped.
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
          // It ends with its lease.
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
