import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { Gauge, Histogram, Labelled, LoopHolds } from "@kvorum/telemetry";
import { watchLoop } from "./loop-watch.ts";

test("watchLoop() splits timer lateness into recorded causes, CPU wait time and a remainder", () => {
  const time = new FakeTime();
  const longest = new Labelled(["cause"], () => new Gauge());
  const holds = new LoopHolds(new Labelled(["cause"], () => new Histogram([1])), longest);
  let lateMs = 0;
  let waitedMs = 5000;
  const stop = watchLoop(holds, {
    clock: { monotonicMs: () => time.monotonicMs() + lateMs, wallMs: () => 0 },
    timers: time,
    files: { read: () => `77 ${waitedMs * 1e6} 3\n`, count: () => 0 },
  });
  time.advance(250);
  assert.equal(holds.notedMs, 0);

  lateMs += 200;
  waitedMs += 50;
  holds.note("apply", 30);
  time.advance(100);
  assert.equal(longest.child("apply").value, 0.03);
  assert.equal(longest.child("no_processor").value, 0.05);
  assert.equal(longest.child("other").value, 0.12);

  stop();
  assert.equal(time.waitingCount, 0);
});

test("watchLoop() rarely reads the kernel's statistics while timers are on time", () => {
  const time = new FakeTime();
  const longest = new Labelled(["cause"], () => new Gauge());
  const holds = new LoopHolds(new Labelled(["cause"], () => new Histogram([1])), longest);
  let lateMs = 0;
  let waitedMs = 0;
  let readsCount = 0;
  const read = (): string => `77 ${waitedMs * 1e6} ${++readsCount}\n`;
  const stop = watchLoop(holds, {
    clock: { monotonicMs: () => time.monotonicMs() + lateMs, wallMs: () => 0 },
    timers: time,
    files: { read, count: () => 0 },
  });
  waitedMs += 500;
  time.advance(4050);
  assert.equal(readsCount, 3);

  lateMs += 200;
  time.advance(100);
  assert.equal(longest.child("no_processor").value, 0, "earlier waits do not explain the stall");
  assert.equal(longest.child("other").value, 0.2);
  stop();
});
