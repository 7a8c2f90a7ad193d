/** The retry policy of a queue. */

import { backoff } from "@kvorum/base";
import { aliased, must, type Schema } from "@kvorum/base/options";
import {
  DEFAULT_MAX_RETRY_DELAY_SECONDS,
  DEFAULT_RETRY_DELAY_SECONDS,
  IMMEDIATE_ATTEMPTS,
} from "../limits.ts";
import type { AttemptRecord } from "./queue-storage.ts";
import { misplacedHoldOptions } from "./schemas.ts";

/**
 * Options for `new Queue()`. The workers enforce these options, so all workers of a queue should
 * use the same values.
 */
export interface QueueOptions {
  /**
   * The number of deliveries after which a failing item is moved to the dead letters. By default an item is
   * retried indefinitely.
   */
  readonly maxAttempts?: number;
  /**
   * The delay before the first retry, in seconds. It doubles with each further attempt. Delays other than 0 are
   * rounded up to the server's minimum lease TTL (2 by default). Default 2.
   */
  readonly retryDelaySeconds?: number;
  /** The upper limit of the delay between attempts, in seconds. Default 300. */
  readonly maxRetryDelaySeconds?: number;
}

/** @internal */
export const queueSchema: Schema = {
  options: {
    maxAttempts: aliased(
      {
        expected: "a positive integer",
        accepts: (value) => value === Infinity || must.positiveCount.accepts(value),
      },
      "attempts",
      "retries",
      "maxRetries",
    ),
    retryDelaySeconds: aliased(must.nonNegative, "backoff", "delay", "retryDelay", "retryDelayMs"),
    maxRetryDelaySeconds: aliased(must.nonNegative, "maxDelay", "maxRetryDelay", "maxRetryDelayMs"),
  },
  mistakes: [misplacedHoldOptions, [["priority", "delaySeconds"], "pass it to push()"]],
};

/** @internal */
export class RetryPolicy {
  readonly #maxAttempts: number;
  readonly #firstDelaySeconds: number;
  readonly #maxDelaySeconds: number;

  constructor(options: QueueOptions) {
    this.#maxAttempts = options.maxAttempts ?? Infinity;
    this.#firstDelaySeconds = options.retryDelaySeconds ?? DEFAULT_RETRY_DELAY_SECONDS;
    this.#maxDelaySeconds =
      options.maxRetryDelaySeconds ??
      Math.max(this.#firstDelaySeconds, DEFAULT_MAX_RETRY_DELAY_SECONDS);
  }

  isExhausted({ attempts }: AttemptRecord): boolean {
    return attempts >= this.#maxAttempts;
  }

  /** Returns the exponential backoff after the recorded attempts. */
  delaySeconds({ attempts }: AttemptRecord): number {
    return backoff(attempts - 1, this.#firstDelaySeconds, this.#maxDelaySeconds);
  }

  /** Decides what to do with an unclaimed item, whose last worker may have stopped without ack() or nack(). */
  next(record: AttemptRecord): "deliver" | "delay" | "dead letter" {
    if (this.isExhausted(record)) return "dead letter";
    const isDue = record.isScheduled || record.attempts < IMMEDIATE_ATTEMPTS;
    return isDue || this.delaySeconds(record) === 0 ? "deliver" : "delay";
  }
}
