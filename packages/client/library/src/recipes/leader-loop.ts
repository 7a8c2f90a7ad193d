/** The loop of `Election.run()`: campaigns, runs the leader's work, and starts again after a loss. */

import { ClientError, pause } from "@kvorum/transport";
import { LeaseLostError } from "../lease.ts";
import { CLEANUP_TIMEOUT_MS, RENEWAL_RETRY_MS } from "../limits.ts";
import type { Store } from "../store.ts";
import { isTransient } from "../transient-errors.ts";
import type { LockHandle } from "./holding.ts";
import { soonAfterAbort } from "./soon-after-abort.ts";

/** Resolves when `work` has returned as the leader, or `signal` is aborted and `work` has settled. */
export async function leadUntilDone<Handle extends LockHandle>(
  store: Store<unknown>,
  campaign: () => Promise<Handle>,
  work: (leadership: Handle) => unknown,
  signal: AbortSignal = new AbortController().signal,
): Promise<void> {
  store.warnIfNeverConnected();
  while (!signal.aborted) {
    try {
      if (await lead(store, await campaign(), work, signal)) return;
    } catch (error) {
      if (!isLossOrOutage(error) && !isCausedBy(signal, error)) throw error;
    }
    await pause(RENEWAL_RETRY_MS, signal, store.ports.timers);
  }
}

/** Runs `work` once and resigns. Returns true if `work` returned while the leadership was held. */
async function lead<Handle extends LockHandle>(
  store: Store<unknown>,
  leadership: Handle,
  work: (leadership: Handle) => unknown,
  signal: AbortSignal,
): Promise<boolean> {
  // Resigning here would let the next leader start before `work` has stopped.
  const interrupt = (): void => leadership.interrupt(signal.reason);
  signal.addEventListener("abort", interrupt);
  try {
    // The lease can expire as the campaign wins, and `work` would then miss the abort event.
    if (signal.aborted || !leadership.isHeld) return false;
    await work(leadership);
    if (!leadership.isHeld) return isResigned(leadership);
    // `work` may have returned because a fenced write failed, before the signal reported the loss.
    return (await store.transaction({ if: [leadership.condition] }, { signal })).succeeded;
  } catch (error) {
    if (isCausedBy(leadership.signal, error)) return isResigned(leadership);
    throw error;
  } finally {
    signal.removeEventListener("abort", interrupt);
    const released = leadership.release({ timeoutMs: CLEANUP_TIMEOUT_MS });
    const drop = (): Promise<void> => Promise.resolve();
    await soonAfterAbort(released, { signal, timers: store.ports.timers, drop }).catch(() => {
      // The release is retried in the background, and the lease is no longer renewed.
    });
  }
}

/** For a leadership that is over: whether the application gave it up. */
function isResigned({ signal }: LockHandle): boolean {
  return !(signal.reason instanceof LeaseLostError);
}

function isLossOrOutage(error: unknown): boolean {
  if (error instanceof LeaseLostError || isTransient(error)) return true;
  return error instanceof ClientError && error.code === "ElectionNotLeader";
}

/** Whether `error` is how an operation reports that `signal` was aborted. */
function isCausedBy(signal: AbortSignal, error: unknown): boolean {
  if (!signal.aborted) return false;
  if (error instanceof ClientError) return error.code === "ContextCanceled";
  const { name, cause } = Object(error) as Partial<Error>;
  return error === signal.reason || cause === signal.reason || name === "AbortError";
}
