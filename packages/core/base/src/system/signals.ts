/** Support for signals that cancel many operations, such as an application's shutdown signal. */

import { setMaxListeners } from "node:events";

/** Suppresses the Node.js leak warning for more than ten listeners on this signal. */
export function allowManyListeners(signal: AbortSignal): void {
  // The gRPC proxy passes a minimal signal with each call. Catching an error for it would be expensive.
  if (!("dispatchEvent" in signal)) return;
  try {
    setMaxListeners(Number.POSITIVE_INFINITY, signal);
  } catch {
    // A signal that Node.js did not create, as in a simulated browser, has no such limit.
  }
}

/**
 * Calls `listener` when `signal` is aborted, or immediately if it already is, unless `until` is
 * aborted first. It takes half as long as the `signal` option of addEventListener(), which also
 * ignores a signal that is already aborted.
 */
export function onAbortUntil(signal: AbortSignal, until: AbortSignal, listener: () => void): void {
  if (until.aborted) return;
  if (signal.aborted) {
    listener();
    return;
  }
  const remove = (): void => {
    signal.removeEventListener("abort", onAbort);
    until.removeEventListener("abort", remove);
  };
  const onAbort = (): void => {
    remove();
    listener();
  };
  allowManyListeners(signal);
  signal.addEventListener("abort", onAbort);
  until.addEventListener("abort", remove);
}

export interface JoinedSignal {
  readonly signal: AbortSignal;
  /** Removes the listeners from the source signals. Call it when the signal is no longer needed. */
  readonly part: () => void;
}

/**
 * Returns a signal that is aborted when any of `signals` is aborted. AbortSignal.any() takes three
 * times as long, and retains a signal that has a listener until a source is aborted. For a shutdown
 * signal, that is the lifetime of the process.
 */
export function joinSignals(...signals: readonly AbortSignal[]): JoinedSignal {
  const joined = new AbortController();
  const onAbort = (): void => {
    part();
    joined.abort(signals.find(({ aborted }) => aborted)?.reason);
  };
  const part = (): void => {
    for (const signal of signals) signal.removeEventListener("abort", onAbort);
  };
  for (const signal of signals) {
    allowManyListeners(signal);
    signal.addEventListener("abort", onAbort);
  }
  if (signals.some(({ aborted }) => aborted)) onAbort();
  return { signal: joined.signal, part };
}
