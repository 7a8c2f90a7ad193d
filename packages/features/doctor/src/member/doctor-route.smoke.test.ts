import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { startTestMember } from "@kvorum/testkit/features";

test("a fifth concurrent doctor run is rejected, and a disconnect frees its slot", async (t) => {
  const { url } = await startTestMember(t);
  const doctor = (window: string, signal: AbortSignal | null = null) =>
    fetch(`${url}/api/v1/doctor?window=${window}`, { signal });
  const stop = new AbortController();
  const first = await Promise.any(Array.from({ length: 5 }, () => doctor("60s", stop.signal)));
  assert.equal(first.status, 429);
  assert.match(await first.text(), /4 other doctor runs are in progress/);
  stop.abort();
  await until(async () => (await doctor("1s")).status === 200);
});
