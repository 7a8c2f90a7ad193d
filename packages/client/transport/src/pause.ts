/** Abortable delays between attempts. */

import type { Timers } from "@kvorum/base";
import { allowManyListeners } from "@kvorum/base/system";
import { referencedTimers } from "./system-ports.ts";

/** Resolves after `pauseMs`, or immediately when the signal is aborted. */
export function pause(
  pauseMs: number,
  signal: AbortSignal | undefined,
  timers: Timers = referencedTimers,
): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) {
      resolve();
      return;
    }
    const done = () => {
      timer.cancel();
      signal?.removeEventListener("abort", done);
      resolve();
    };
    const timer = timers.after(pauseMs, done);
    if (signal === undefined) return;
    allowManyListeners(signal);
    signal.addEventListener("abort", done, { once: true });
  });
}
