import assert from "node:assert/strict";
import { test } from "node:test";
import { backoff } from "./backoff.ts";

test("a backoff grows up to its maximum, after any number of retries", () => {
  const delays = [0, 1, 2, 3, 5000].map((retries) => backoff(retries, 100, 500));
  assert.deepEqual(delays, [100, 200, 400, 500, 500]);
  assert.equal(backoff(2, 100, 500, 1.5), 225);
  assert.equal(backoff(5000, 0, 500), 0);
});
