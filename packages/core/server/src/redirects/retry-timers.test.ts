import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { RetryTimers } from "./retry-timers.ts";

test("fireAll runs each pending callback once, and none that has fired or was canceled", () => {
  const time = new FakeTime();
  const timers = new RetryTimers(time);
  const fired: string[] = [];
  timers.after(10, () => fired.push("due"));
  timers.after(1000, () => fired.push("pending"));
  timers.after(1000, () => fired.push("canceled")).cancel();
  time.advance(10);
  assert.deepEqual(fired, ["due"]);
  timers.fireAll();
  assert.deepEqual(fired, ["due", "pending"]);
  time.advance(1000);
  timers.fireAll();
  assert.deepEqual(fired, ["due", "pending"]);
});
