import { MAX_RETRY_AFTER_MS } from "../limits.ts";
import { S3Error } from "./s3-client.ts";

/** Waits for the `Retry-After` delay of a destination that throttles reads. */
export type WaitForRetry = (delayMs: number) => Promise<void>;

/** Repeats a failed read after its `Retry-After` delay. Without a delay or `wait`, rethrows `error`. */
export async function retryThrottled<Result>(
  error: unknown,
  wait: WaitForRetry | undefined,
  read: () => Promise<Result>,
): Promise<Result> {
  const delayMs = error instanceof S3Error ? error.retryAfterMs : 0;
  if (delayMs === 0 || wait === undefined) throw error;
  await wait(Math.min(delayMs, MAX_RETRY_AFTER_MS));
  return await read();
}
