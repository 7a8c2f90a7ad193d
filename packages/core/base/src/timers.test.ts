import assert from "node:assert/strict";
import { test } from "node:test";
import { setSuspendAwareTimeout, type Timers, unboundedTimers } from "./index.ts";
import { FakeTime } from "./testing/index.ts";

const DAY_MS = 24 * 60 * 60 * 1000;

/** Timers that treat an out-of-range delay as 1 ms, like setTimeout(). */
function rangedTimers(time: FakeTime): Timers {
  return {
    after: (delayMs, callback) => time.after(delayMs < 2 ** 31 ? delayMs : 1, callback),
    soon: (callback) => time.soon(callback),
  };
}

test("unboundedTimers() waits a year even though system timers are limited to 25 days", () => {
  const time = new FakeTime();
  let calls = 0;
  unboundedTimers(rangedTimers(time)).after(365 * DAY_MS, () => calls++);
  time.advance(365 * DAY_MS - 1);
  assert.equal(calls, 0);
  time.advance(1);
  assert.equal(calls, 1);
  time.advance(800 * DAY_MS);
  assert.equal(calls, 1);
});

test("unboundedTimers() never fires for Infinity and can be cancelled partway through a delay", () => {
  const time = new FakeTime();
  const timers = unboundedTimers(rangedTimers(time));
  const fail = (): void => assert.fail("the timer fired");
  const forever = timers.after(Number.POSITIVE_INFINITY, fail);
  const year = timers.after(365 * DAY_MS, fail);
  time.advance(200 * DAY_MS);
  year.cancel();
  time.advance(4000 * DAY_MS);
  forever.cancel();
  assert.equal(time.waitingCount, 0);
});

test("setSuspendAwareTimeout() fires after the full delay if the process is not suspended", () => {
  const time = new FakeTime();
  let firedMs = 0;
  setSuspendAwareTimeout(time, 10_000, () => (firedMs = time.monotonicMs()));
  time.advance(9_999);
  assert.equal(firedMs, 0);
  time.advance(1);
  assert.equal(firedMs, 10_000);
});

test("setSuspendAwareTimeout() excludes time during which the process is suspended", () => {
  const time = new FakeTime();
  let isFired = false;
  // When a process resumes, each overdue timer fires once before any input is read.
  let pausedMs = 0;
  const pausable: Timers = {
    after: (delayMs, callback) => time.after(delayMs + pausedMs, callback),
    soon: (callback) => time.soon(callback),
  };
  const deadline = setSuspendAwareTimeout(pausable, 10_000, () => (isFired = true));
  pausedMs = 3_600_000;
  time.advance(500);
  pausedMs = 0;
  time.advance(3_600_000 + 500);
  assert.equal(isFired, false);
  time.advance(8_999);
  assert.equal(isFired, false);
  time.advance(1);
  assert.equal(isFired, true);
  deadline.cancel();
});

test("setSuspendAwareTimeout() does not fire after it is cancelled", () => {
  const time = new FakeTime();
  const deadline = setSuspendAwareTimeout(time, 1000, () => assert.fail("the deadline fired"));
  time.advance(700);
  deadline.cancel();
  time.advance(10_000);
  assert.equal(time.waitingCount, 0);
});
