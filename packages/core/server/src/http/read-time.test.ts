import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "@kvorum/base";
import { ManualLoop } from "@kvorum/base/testing";
import type { HttpExchange } from "./exchange.ts";
import { chargingReadTime } from "./read-time.ts";

test("a request's read time includes the ticks that deliver its body", async (t) => {
  const loop = new ManualLoop();
  const { mock } = t.mock.method(Scheduler.of(loop), "chargeRead");
  const work = (): void => {
    loop.nowMs += 1;
  };
  const handle = chargingReadTime(() => {
    work();
    process.nextTick(work);
  }, loop);
  for (let i = 0; i < 2; i++) setImmediate(handle, {} as HttpExchange);
  await new Promise(setImmediate);
  assert.deepEqual(
    mock.calls.map((call) => call.arguments),
    [[2], [2]],
  );
});
