import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import { RecordScrub } from "./record-scrub.ts";

function startScrub(store: { isLarge: boolean }, sliceMs = 0) {
  const time = new FakeTime();
  const scheduler = new Scheduler({ clock: time, timers: time });
  const slices: number[] = [];
  function* newPass() {
    for (let slice = 0; slice < 3; slice++) {
      if (slices.push(slice) > 3) throw new Error("corrupt");
      yield;
    }
  }
  const scrub = new RecordScrub({
    store,
    newPass,
    clock: { monotonicMs: () => slices.length * sliceMs, wallMs: () => 0 },
    scheduler,
    timers: time,
    guarded: (action) => action(),
  });
  scrub.start();
  time.advance(60_000);
  return { time, slices, scrub };
}

test("a large store is read in slices once an hour, and corruption is reported", () => {
  const store = { isLarge: false };
  const { time, slices } = startScrub(store);
  assert.equal(slices.length, 0);
  store.isLarge = true;
  time.advance(3_600_000);
  assert.deepEqual(slices, [0, 1, 2]);
  assert.throws(() => time.advance(61_000), /corrupt/);
});

test("a pass does not continue in a replaced store", () => {
  const { time, slices, scrub } = startScrub({ isLarge: true });
  scrub.restart();
  time.advance(60_000);
  assert.deepEqual(slices, [0, 0]);
});

test("a slice that waited for the disk is followed by a longer delay", () => {
  const { time, slices } = startScrub({ isLarge: true }, 50);
  time.advance(99);
  assert.deepEqual(slices, [0]);
  time.advance(1);
  assert.deepEqual(slices, [0, 1]);
});
