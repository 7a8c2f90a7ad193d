import assert from "node:assert/strict";
import { test } from "node:test";
import { EntryTimes } from "./entry-times.ts";
import { MAX_TIMED_APPENDS } from "./limits.ts";

test("an entry keeps the timestamps of its latest append until it is applied", () => {
  const times = new EntryTimes();
  times.appended(5, 7, 10);
  const synced = times.syncing();
  times.appended(8, 8, 11);
  synced(12);
  times.appended(7, 7, 13); // from another leader
  times.applying(6, 20);
  assert.deepEqual(times.current(), { appendedMs: 10, syncedMs: 12, applyingMs: 20 });
  times.applying(7, 21);
  assert.deepEqual(times.current(), { appendedMs: 13, syncedMs: null, applyingMs: 21 });
  times.applying(8, 22);
  assert.deepEqual(times.current(), { appendedMs: 11, syncedMs: null, applyingMs: 22 });
  times.applied(8);
  assert.equal(times.current(), null);
});

test("appends that are never committed do not accumulate", () => {
  const times = new EntryTimes();
  for (let index = 1; index <= 3 * MAX_TIMED_APPENDS; index++) times.appended(index, index, index);
  times.applying(1, 0);
  assert.equal(times.current(), null);
  times.applying(3 * MAX_TIMED_APPENDS, 0);
  assert.notEqual(times.current(), null);
});
