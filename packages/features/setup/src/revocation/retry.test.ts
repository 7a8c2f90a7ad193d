import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcStatus } from "@kvorum/base";
import { ClientError } from "@kvorum/transport";
import { retryIdempotent } from "./retry.ts";

/** Resolves with the number of attempts. Each attempt fails with the next status. */
function attempt(...statuses: number[]): Promise<number> {
  let count = 0;
  const step = async () => {
    const status = statuses[count++];
    if (status === undefined) return count;
    const texts = { description: "failed", message: `attempt ${count} failed` };
    throw new ClientError({ code: "Other", status, outcome: "may have happened", ...texts });
  };
  return retryIdempotent(step, new AbortController().signal, 0);
}

test("a revocation retries timeouts and unavailability a few times, and nothing else", async () => {
  const { DeadlineExceeded: timeout, Unavailable, PermissionDenied } = GrpcStatus;
  assert.equal(await attempt(timeout, Unavailable, timeout), 4);
  await assert.rejects(attempt(timeout, timeout, timeout, timeout), /attempt 4 failed/);
  await assert.rejects(attempt(PermissionDenied), /attempt 1 failed/);
});
