/** Combines abort signals. */

import { allowManyListeners } from "@kvorum/client";

export interface JoinedSignal {
  readonly signal: AbortSignal;
  /** Removes the listeners from the source signals. Call it when the signal is no longer needed. */
  readonly part: () => void;
}

/**
 * Returns a signal that is aborted when any of `signals` is aborted. AbortSignal.any() is not used,
 * because on Node.js 20 and 22 it leaks for the lifetime of a source signal, and a shutdown signal
 * lives as long as the process.
 */
export function joinSignals(...signals: readonly AbortSignal[]): JoinedSignal {
  const joined = new AbortController();
  const onAbort = (): void => joined.abort(signals.find(({ aborted }) => aborted)?.reason);
  const part = (): void => {
    for (const signal of signals) signal.removeEventListener("abort", onAbort);
  };
  for (const signal of signals) {
    allowManyListeners(signal);
    signal.addEventListener("abort", onAbort, { once: true });
  }
  if (signals.some(({ aborted }) => aborted)) onAbort();
  return { signal: joined.signal, part };
}
