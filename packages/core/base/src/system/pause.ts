/** Abortable delays. */

import type { Timers } from "../ports.ts";
import { referencedTimers } from "./clock.ts";
import { allowManyListeners } from "./signals.ts";

/** Resolves after `pauseMs`, or immediately when the signal is aborted. */
export function pause(
  pauseMs: number,
  signal: AbortSignal | undefined,
  timers: Pick<Timers, "after"> = referencedTimers,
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
