/** Background retries of a cleanup that failed, such as the deletion of a lock's key. */

import { backoff, type Timers } from "@kvorum/base";
import { ClientError, pause, withUnknownOutcome } from "@kvorum/transport";
import { CLEANUP_TIMEOUT_MS, MAX_CLEANUP_RETRY_MS, RENEWAL_RETRY_MS } from "./limits.ts";
import type { CallOptions } from "./options.ts";
import { isPermanent } from "./transient-errors.ts";

type Cleanup<Result = unknown> = (options: CallOptions) => Promise<Result>;

/**
 * Calls `cleanup` with exponential backoff until it succeeds. Returns false if `signal` is aborted
 * or the error is permanent; the keys then expire with their lease. Never rejects.
 */
export async function retryCleanup(
  cleanup: Cleanup,
  signal: AbortSignal,
  timers: Timers,
  firstDelayMs = RENEWAL_RETRY_MS,
): Promise<boolean> {
  for (let retries = 0; ; retries++) {
    const delayMs =
      retries === 0 ? firstDelayMs : backoff(retries, firstDelayMs, MAX_CLEANUP_RETRY_MS);
    await pause(delayMs, signal, timers);
    if (signal.aborted) return false;
    try {
      await cleanup({ signal, timeoutMs: CLEANUP_TIMEOUT_MS });
      return true;
    } catch (error) {
      if (error instanceof ClientError && isPermanent(error)) return false;
    }
  }
}

/** Whether `error` guarantees that the operation was not applied, and never will be. */
export function didNotHappen(error: unknown): error is ClientError {
  return error instanceof ClientError && error.outcome === "did not happen";
}

/** Runs the cleanups of one resource, and retries the last one that failed in the background. */
export class CleanupRunner {
  readonly #signal: AbortSignal;
  readonly #timers: Timers;
  readonly #isCancelable: boolean;
  #failed: Cleanup | null = null;

  /**
   * @param signal - stops the retries.
   * @param options.isCancelable - drops a cleanup whose caller aborted it before it was sent.
   */
  constructor(signal: AbortSignal, timers: Timers, { isCancelable = false } = {}) {
    this.#signal = signal;
    this.#timers = timers;
    this.#isCancelable = isCancelable;
  }

  /** Settles like the first attempt. If a retry follows, the outcome is "may have happened". */
  async run<Result>(options: CallOptions, cleanup: Cleanup<Result>): Promise<Result> {
    try {
      const result = await cleanup(options);
      this.#failed = null;
      return result;
    } catch (error) {
      const isCanceled = this.#isCancelable && options.signal?.aborted;
      const isFinal = didNotHappen(error) && (isCanceled || isPermanent(error));
      if (!isFinal && !this.#signal.aborted) this.#retry(cleanup);
      throw didNotHappen(error) && this.#failed !== null ? withUnknownOutcome(error) : error;
    }
  }

  #retry(cleanup: Cleanup): void {
    if (this.#failed === null) {
      void retryCleanup(async (call) => await this.#failed?.(call), this.#signal, this.#timers);
    }
    this.#failed = cleanup;
  }
}
