/** Revoking the leader's replaced peer key closes its peer connections, which can lose the next request. */

import { GrpcStatus } from "@kvorum/base";
import { ClientError, pause } from "@kvorum/transport";

const MAX_ATTEMPTS = 4;
const RETRY_PAUSE_MS = 1000;

/** Retries `step` if it times out or the cluster is unavailable. `retryWrite` would not retry a timeout on one endpoint. */
export async function retryIdempotent<Result>(
  step: () => Promise<Result>,
  signal: AbortSignal,
  pauseMs = RETRY_PAUSE_MS,
): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await step();
    } catch (error) {
      const isTransient =
        error instanceof ClientError &&
        (error.status === GrpcStatus.DeadlineExceeded || error.status === GrpcStatus.Unavailable);
      if (!isTransient || attempt === MAX_ATTEMPTS) throw error;
    }
    await pause(pauseMs, signal);
    signal.throwIfAborted();
  }
}
