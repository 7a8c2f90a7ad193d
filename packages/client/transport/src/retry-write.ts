/** Retries of writes that are safe to apply twice. The client itself never retries a sent write. */

import { pause } from "@kvorum/base/system";
import { GrpcStatus } from "@kvorum/proto";
import type { CallOptions, Client } from "./client.ts";
import { ClientError, withUnknownOutcome } from "./errors.ts";
import { MAX_READ_ATTEMPTS, READ_RETRY_PAUSE_MS } from "./limits.ts";

export interface Retried<Result> {
  readonly result: Result;
  /** The error of an earlier attempt that may have been applied, or null if there was none. */
  readonly ambiguous: ClientError | null;
}

/**
 * Calls `write` again while members fail or have no leader, until the call's timeout. If a member is
 * unresponsive and the caller set no timeout, one other member gets the client's full timeout.
 *
 * @param onFailure - called after each failed attempt.
 */
export async function retryWrite<Result>(
  client: Client,
  options: CallOptions,
  write: (options: CallOptions) => Promise<Result>,
  onFailure?: () => void,
): Promise<Retried<Result>> {
  const { clock, timers } = client;
  const { timeoutMs = client.callTimeoutMs, signal } = options;
  let mayRestart = options.timeoutMs === undefined && client.endpoints.length > 1;
  let startMs = clock.monotonicMs();
  let ambiguous: ClientError | null = null;
  for (let attempt = 1; ; attempt++) {
    const leftMs =
      timeoutMs === null ? null : Math.max(0, timeoutMs - (clock.monotonicMs() - startMs));
    try {
      return { result: await write({ ...options, timeoutMs: leftMs }), ambiguous };
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      onFailure?.();
      const wasSent = error.outcome === "may have happened";
      if (wasSent) ambiguous = error;
      if (wasSent && mayRestart && error.status === GrpcStatus.DeadlineExceeded) {
        mayRestart = false;
        startMs = clock.monotonicMs();
      } else if (error.status !== GrpcStatus.Unavailable || attempt >= MAX_READ_ATTEMPTS) {
        throw wasSent || ambiguous === null ? error : withUnknownOutcome(error);
      }
      if (attempt > 1) await pause(READ_RETRY_PAUSE_MS, signal, timers);
    }
  }
}
