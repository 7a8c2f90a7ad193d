/** Keeps the agent's tasks running through outages of the cluster. */

import { backoff } from "@kvorum/base";
import { onAbortUntil } from "@kvorum/base/system";
import { LeaseLostError } from "@kvorum/library";
import { ClientError, pause, referencedTimers } from "@kvorum/transport";

const MIN_BACKOFF_MS = 250;
const MAX_BACKOFF_MS = 5000;

export type Log = (message: string) => void;

export class RetryableError extends Error {}

/**
 * Calls `term` repeatedly until `signal` is aborted, restarting it whenever it returns or fails
 * with a retryable error. Each call receives an AbortController, `end`, which is aborted when the
 * call finishes. `term` may also abort `end` early.
 */
export async function runTerms(
  subject: string,
  signal: AbortSignal,
  log: Log,
  term: (end: AbortController) => Promise<void>,
): Promise<void> {
  let retries = 0;
  let lastMessage = "";
  while (!signal.aborted) {
    const end = new AbortController();
    abortWith(end, signal);
    const startMs = performance.now();
    try {
      await term(end);
      lastMessage = "";
    } catch (error) {
      if (signal.aborted) return;
      if (!isRetryable(error)) throw error;
      const { message } = error as Error;
      if (message !== lastMessage) log(`${subject}: ${message}; retrying`);
      lastMessage = message;
    } finally {
      end.abort();
    }
    const wasStable = performance.now() - startMs > 2 * MAX_BACKOFF_MS;
    retries = wasStable ? 0 : retries + 1;
    await pause(backoff(retries, MIN_BACKOFF_MS, MAX_BACKOFF_MS), signal, referencedTimers);
  }
}

/** Wrong credentials and missing permissions need an operator, so they stop the agent. */
function isRetryable(error: unknown): boolean {
  if (error instanceof LeaseLostError || error instanceof RetryableError) return true;
  if (!(error instanceof ClientError)) return false;
  return !["PermissionDenied", "AuthFailed", "UserEmpty"].includes(error.code);
}

export function abortWith(controller: AbortController, signal: AbortSignal): void {
  onAbortUntil(signal, controller.signal, () => controller.abort());
}
