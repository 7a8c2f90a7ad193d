import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { type SchedulerPorts, shortenSlicesWhenBusy } from "./time-slice.ts";

function watched(usage: { ranMs: number; waitedMs: number }, ports: Partial<SchedulerPorts> = {}) {
  const time = new FakeTime();
  const requested: number[] = [];
  const logged: string[] = [];
  shortenSlicesWhenBusy(
    { info: (message) => logged.push(message) },
    {
      timers: time,
      niceness: () => -10,
      read: (name) =>
        name === "status" ? "Seccomp:\t0\n" : `${usage.ranMs * 1e6} ${usage.waitedMs * 1e6} 7\n`,
      shorten: (sliceNs) => requested.push(sliceNs) > 0,
      ...ports,
    },
  );
  return { time, requested, logged };
}

const BUSY = { ranMs: 100, waitedMs: 400 };

test("the time slice is shortened once, when recent wait time exceeds run time", () => {
  const usage = { ranMs: 9000, waitedMs: 500 };
  const { time, requested } = watched(usage);
  usage.waitedMs += 10;
  time.advance(2000);
  assert.deepEqual(requested, []);
  usage.ranMs += 100;
  usage.waitedMs += 200;
  time.advance(2000);
  assert.deepEqual(requested, [700_000]);
  assert.equal(time.waitingCount, 0);
});

test("the time slice is unchanged without a raised priority, under seccomp, or without /proc", () => {
  const filtered = { read: (name: string) => (name === "status" ? "Seccomp:\t2\n" : "1 9e9 1") };
  assert.equal(watched(BUSY).requested.length, 1);
  for (const ports of [{ niceness: () => 0 }, filtered, { read: () => null }]) {
    const { time, requested } = watched(BUSY, ports);
    assert.deepEqual([requested, time.waitingCount], [[], 0]);
  }
});

test("a failure to shorten the time slice is logged and is not fatal", () => {
  const { logged } = watched(BUSY, { shorten: () => assert.fail("operation not permitted") });
  assert.deepEqual(logged, ["failed to set the scheduler time slice"]);
});
