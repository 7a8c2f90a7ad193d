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

test("a member whose port serves only gRPC is left when its gRPC check fails", async () => {
  const timers = new FakeTime();
  const healthy = new Set(["a", "b"]);
  const monitor = healthMonitor({
    members: () => ["a", "b"],
    urlOf: String,
    timers,
    log: { warn() {} },
    client: { send: () => Promise.reject(Object.assign(new Error(), { code: "ECONNRESET" })) },
    checkGrpc: async (member) => healthy.has(member),
  });
  let isLeft = false;
  monitor.guard("a", () => {
    isLeft = true;
  });
  for (const expected of [false, true]) {
    timers.advance(1000);
    await nextIteration();
    assert.equal(isLeft, expected);
    healthy.delete("a");
  }
});
