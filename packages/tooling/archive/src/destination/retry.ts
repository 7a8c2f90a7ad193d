import type { IncomingHttpHeaders } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import { backoff } from "@kvorum/base";
import { S3_ATTEMPTS, S3_RETRY_MS } from "../limits.ts";

/** Sends a request to an AWS service, and retries transient failures with exponential backoff. */
export async function withRetries<Result>(
  send: () => Promise<Result>,
  isTransient: (error: unknown) => boolean,
): Promise<Result> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await send();
    } catch (error) {
      if (attempt === S3_ATTEMPTS || !isTransient(error)) throw error;
    }
    await sleep(backoff(attempt - 1, S3_RETRY_MS) * (0.5 + Math.random()));
  }
}

/** Returns the delay in `Retry-After`, which is a number of seconds or a date. Returns 0 without one. */
export function retryAfterMsOf({ "retry-after": value = "", date }: IncomingHttpHeaders): number {
  // A date refers to the server's clock.
  const nowMs = Date.parse(date ?? "") || Date.now();
  const delayMs = Number.isNaN(Number(value)) ? Date.parse(value) - nowMs : Number(value) * 1000;
  return delayMs > 0 ? delayMs : 0;
}
