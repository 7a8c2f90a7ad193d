import assert from "node:assert/strict";
import { test } from "node:test";
import { summarize } from "./h2load.ts";

test("summarize() reads h2load and fails on anything that failed", () => {
  const output = `
finished in 2.00s, 38831.50 req/s, 5.15MB/s
requests: 77663 total, 77700 started, 77663 done, 77663 succeeded, 0 failed, 0 errored, 0 timeout
status codes: 77663 2xx, 0 3xx, 0 4xx, 0 5xx
`;
  const log = "1\t200\t100\n2\t200\t300\n3\t200\t200\n";
  const result = summarize(output, log);
  assert.equal(result.perSecond, 38831.5);
  assert.equal(result.p50Us, 200);
  assert.equal(result.maxUs, 300);
  assert.throws(() => summarize(output.replace("0 failed", "1 failed"), log), /failures/);
  assert.throws(() => summarize(output.replace("0 5xx", "4 5xx"), log), /failures/);
  assert.throws(() => summarize("nothing", log), /not understood/);
});
