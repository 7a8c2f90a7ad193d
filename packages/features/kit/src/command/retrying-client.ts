import type { Init } from "@kvorum/proto";
import { type CallOptions, Client, ClientError, type Method, pause } from "@kvorum/transport";

const RETRY_PAUSE_MS = 250;

/**
 * Retries the calls that a rate limit rejects, so that a command does not stop halfway. Such a call
 * has had no effect. A call with its own timeout is not retried.
 */
export class RetryingClient extends Client {
  /** Called before the first retry. */
  onLimited: (() => void) | null = null;

  override async unary<Request, Response>(
    method: Method<Request, Response>,
    request: Init<Request>,
    options: CallOptions = {},
  ): Promise<Response> {
    for (;;) {
      try {
        return await super.unary(method, request, options);
      } catch (error) {
        const isLimited = error instanceof ClientError && error.code === "TooManyRequests";
        if (!isLimited || (options.timeoutMs ?? this.callTimeoutMs) !== this.callTimeoutMs)
          throw error;
      }
      this.onLimited?.();
      this.onLimited = null;
      await pause(RETRY_PAUSE_MS, options.signal ?? this.closing, this.timers);
    }
  }
}
