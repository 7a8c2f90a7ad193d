import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { SYNC_IN_POOL_MS } from "../common/limits.ts";
import { SyncPlacement } from "./sync-placement.ts";

test("a slow disk is synced in the thread pool until it is fast again", () => {
  const place = new SyncPlacement(new FakeTime());
  const isInlineAfter = (durationMs: number): boolean => {
    for (let i = 0; i < 100; i++) place.measured(durationMs, place.isInline);
    return place.isInline;
  };
  assert.deepEqual([1, 5, 1].map(isInlineAfter), [true, false, true]);
});

test("after one sync blocks the event loop, even a fast disk is synced in the thread pool for a while", () => {
  const time = new FakeTime();
  const place = new SyncPlacement(time);
  place.measured(15, true);
  time.advance(SYNC_IN_POOL_MS - 1);
  place.measured(15, false);
  assert.equal(place.isInline, false);
  time.advance(1);
  place.measured(0.1, false);
  assert.equal(place.isInline, true);
});
