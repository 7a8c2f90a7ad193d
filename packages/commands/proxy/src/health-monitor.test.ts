import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextIteration } from "node:timers/promises";
import { FakeTime } from "@kvorum/base/testing";
import { healthMonitor } from "./health-monitor.ts";

test("a member that rejects the checks keeps its connections, and is checked with backoff", async () => {
  const timers = new FakeTime();
  const warnings: string[] = [];
  let checks = 0;
  const monitor = healthMonitor({
    members: () => ["rejecting", "healthy"],
    urlOf: String,
    timers,
    log: { warn: (message) => void warnings.push(message) },
    client: {
      async send(url) {
        if (url === "healthy") return { status: 200, headers: {}, body: Buffer.alloc(0) };
        checks++;
        throw Object.assign(new Error(), { code: "ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED" });
      },
    },
  });
  monitor.guard("rejecting", () => assert.fail("the member was abandoned"));
  for (let second = 0; second < 60; second++) {
    timers.advance(1000);
    await nextIteration();
  }
  assert.equal(checks, 6);
  assert.deepEqual(warnings, ["cannot check the health of a member"]);
});
