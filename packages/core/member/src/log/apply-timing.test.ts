import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestField } from "@kvorum/store";
import { Counter, Histogram, Labelled, Logger } from "@kvorum/telemetry";
import type { MemberMetrics } from "../common/member-metrics.ts";
import { ApplyTiming } from "./apply-timing.ts";

test("finish() warns about a batch whose entries exceeded the slow-apply threshold", () => {
  const lines: string[] = [];
  const logger = Logger.create({
    level: "warn",
    format: "json",
    sinks: [{ write: (text) => void lines.push(String(text)), flush: () => {}, close: () => {} }],
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
  });
  const metrics = {
    applyDuration: new Labelled(["version", "op", "success"], () => new Histogram([1])),
    slowApplies: new Counter(),
  };
  const timing = new ApplyTiming(metrics as unknown as MemberMetrics, { slowMs: 100, logger });
  const put = RequestField.PUT;

  timing.count(put, true);
  timing.finish(100);
  assert.deepEqual(lines, []);

  timing.count(put, true);
  timing.count(put, true);
  timing.finish(300);
  assert.equal(metrics.slowApplies.value, 2);
  const { msg, took, entries, ...rest } = JSON.parse(lines[0]!);
  assert.deepEqual([msg, took, entries], ["apply request took too long", "150ms", 2]);
  assert.equal(rest["expected-duration"], "100ms");
  assert.equal(rest["last-request"], "Put");
});
