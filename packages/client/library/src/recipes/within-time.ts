/** Applies `timeoutMs` to a wait that takes several calls. */

import type { Timers } from "@kvorum/base";
import { joinSignals } from "@kvorum/base/system";
import { ClientError, deadlineError } from "@kvorum/transport";
import type { WaitOptions } from "../options.ts";

/**
 * Runs `wait` with a signal that is also aborted after `timeoutMs`. On timeout, rejects with the
 * same error as a call that timed out.
 */
export async function withinTime<Result>(
  { signal, timeoutMs = null }: WaitOptions,
  timers: Timers,
  wait: (options: { readonly signal?: AbortSignal }) => Promise<Result>,
): Promise<Result> {
  if (timeoutMs === null) return await wait(signal === undefined ? {} : { signal });
  const limit = new AbortController();
  const timer = timers.after(timeoutMs, () => limit.abort());
  const joined = joinSignals(limit.signal, ...(signal === undefined ? [] : [signal]));
  try {
    return await wait({ signal: joined.signal });
  } catch (error) {
    if (!limit.signal.aborted || signal?.aborted) throw error;
    // If no server was reachable, the canceled call's error has the reason in its `cause`.
    const cause = error instanceof ClientError ? error.cause : undefined;
    throw deadlineError({ isSent: true, reason: `timed out after ${timeoutMs} ms`, cause });
  } finally {
    timer.cancel();
    joined.part();
  }
}
