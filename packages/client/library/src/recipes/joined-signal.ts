/** Combines abort signals. */

import { allowManyListeners } from "@kvorum/client";

export interface JoinedSignal {
  readonly signal: AbortSignal;
  /** Removes the listeners from the source signals. Call it when the signal is no longer needed. */
  readonly part: () => void;
}

/**
 * Returns a signal that is aborted when any of `signals` is aborted. This replaces
 * AbortSignal.any(), which on Node.js 20 and 22 leaks memory for the lifetime of a source signal.
 * For a shutdown signal, that is the lifetime of the process.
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
