import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { RecordScrub } from "./record-scrub.ts";

test("a large store is read in slices once an hour, and corruption is reported", () => {
  const time = new FakeTime();
  const starts: number[] = [];
  const store = {
    isLarge: false,
    revision: 1,
    verifyRecords: ({ length }: Uint8Array) => {
      if (starts.push(length) > 3) throw new Error("corrupt");
      return length < 2 ? new Uint8Array(length + 1) : null;
    },
  };
  new RecordScrub({ store, timers: time, guarded: (action) => action() }).start();
  time.advance(60_000);
  assert.equal(starts.length, 0);
  store.isLarge = true;
  time.advance(3_600_000);
  assert.deepEqual(starts, [0, 1, 2]);
  assert.throws(() => time.advance(61_000), /corrupt/);
});

test("a pass stops at the revision at which it started", () => {
  const time = new FakeTime();
  const limits: number[] = [];
  const store = {
    isLarge: true,
    revision: 5,
    verifyRecords: (start: Uint8Array, lastRevision: number) => {
      store.revision++;
      return limits.push(lastRevision) < 3 ? start : null;
    },
  };
  new RecordScrub({ store, timers: time, guarded: (action) => action() }).start();
  time.advance(61_000);
  assert.deepEqual(limits, [5, 5, 5]);
});
