import assert from "node:assert/strict";
import { test } from "node:test";
import { parseReport } from "./etcd-benchmark.ts";

const REPORT = `
Summary:
  Total:\t2.5 secs.
  Requests/sec:\t8000.5

Latency distribution:
  50% in 5e-04 secs.
  99% in 0.25 secs.
  99.9% in 0.5 secs.
`;

test("parseReport() reads the rate and the percentiles", () => {
  assert.deepEqual(parseReport(REPORT), { perSecond: 8000.5, p50Us: 500, p99Us: 250_000 });
});

test("parseReport() rejects failed requests and an incomplete report", () => {
  const errors = "\nError distribution:\n  [3]\tetcdserver: too many requests\n";
  assert.throws(() => parseReport(REPORT + errors), /too many requests/);
  assert.throws(() => parseReport(""), /no "Requests\/sec:"/);
});
