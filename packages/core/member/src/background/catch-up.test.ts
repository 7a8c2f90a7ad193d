import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import type { CatchUpState, WatchHub } from "@kvorum/store";
import { CatchUp } from "./catch-up.ts";

/**
 * Creates a CatchUp with a fake hub whose passes return `states` in order, repeating the last one.
 */
function catchUp(...states: CatchUpState[]) {
  const time = new FakeTime();
  const scheduler = new Scheduler({ clock: time, timers: time });
  const passesMs: number[] = [];
  const during = { pass: (): void => {} };
  const hub = {
    catchUp: () => {
      passesMs.push(time.monotonicMs());
      during.pass();
      return states.length > 1 ? states.shift()! : states[0]!;
    },
  } as unknown as WatchHub;
  const part = new CatchUp({ hub, scheduler, timers: time, guarded: (run) => run() });
  return { time, passesMs, during, part };
}

test("CatchUp runs consecutive slices while watchers are behind, then goes idle", () => {
  const { time, passesMs, part } = catchUp("behind", "behind", "idle");
  time.advance(100);
  assert.deepEqual(passesMs, [], "nothing runs before wake()");
  part.wake();
  part.wake();
  time.advance(1000);
  assert.deepEqual(passesMs, [100, 100, 100]);
  assert.equal(time.waitingCount, 0);
});

test("CatchUp retries full streams every 10 ms, and immediately when one drains", () => {
  const { time, passesMs, part } = catchUp("blocked", "blocked", "blocked", "idle");
  part.wake();
  time.advance(19);
  assert.deepEqual(passesMs, [0, 10]);
  part.wake();
  part.wake();
  time.advance(0);
  assert.deepEqual(passesMs, [0, 10, 19], "the delay is interrupted only once");
  time.advance(100);
  assert.deepEqual(passesMs, [0, 10, 19, 29]);
});

test("stop() stops CatchUp during a delay or during a pass", () => {
  const paused = catchUp("blocked");
  paused.part.wake();
  paused.time.advance(5);
  paused.part.stop();
  paused.part.wake();
  paused.time.advance(100);
  assert.deepEqual(paused.passesMs, [0]);
  assert.equal(paused.time.waitingCount, 0);

  const running = catchUp("blocked");
  running.during.pass = () => running.part.stop();
  running.part.wake();
  running.time.advance(100);
  assert.deepEqual(running.passesMs, [0]);
  assert.equal(running.time.waitingCount, 0);
});
