import assert from "node:assert/strict";
import { test } from "node:test";
import { KeepAlive } from "./keep-alive.ts";
import { completeLimits } from "./limits.ts";

/**
 * Creates a KeepAlive that pings after 10 idle seconds and times out 5 seconds later. The clock
 * starts at 100 s.
 */
function make(): KeepAlive {
  const limits = completeLimits({ keepaliveIntervalMs: 10_000, keepaliveTimeoutMs: 5_000 });
  return new KeepAlive(limits, 100_000);
}

test("KeepAlive pings after an idle interval and times out if there is no response", () => {
  const keepAlive = make();
  assert.equal(keepAlive.check(109_999, true), "nothing");
  assert.equal(keepAlive.check(110_000, true), "ping");
  assert.equal(keepAlive.check(114_999, true), "nothing");
  assert.equal(keepAlive.check(115_000, true), "give up");
});

test("KeepAlive treats any later byte as a response", () => {
  const keepAlive = make();
  assert.equal(keepAlive.check(110_000, true), "ping");
  keepAlive.receivedMs = 110_001;
  assert.equal(keepAlive.check(115_000, true), "nothing");
  assert.equal(keepAlive.check(120_001, true), "ping", "pings again one interval after the byte");
});

test("KeepAlive accepts an acknowledgement in the same millisecond as the ping", () => {
  const keepAlive = make();
  assert.equal(keepAlive.check(110_000, true), "ping");
  keepAlive.receivedMs = 110_000;
  keepAlive.acknowledged();
  assert.equal(keepAlive.check(115_000, true), "nothing");
});

test("KeepAlive waits while pings are not allowed, and pings as soon as they are", () => {
  const keepAlive = make();
  assert.equal(keepAlive.check(150_000, false), "nothing");
  assert.equal(keepAlive.check(151_000, true), "ping");
});
