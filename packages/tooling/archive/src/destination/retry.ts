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
