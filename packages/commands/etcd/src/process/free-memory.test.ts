import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { releaseFreeMemory } from "./free-memory.ts";

test("free memory is released periodically, and ever more rarely while the member is busy", () => {
  const timers = new FakeTime();
  let [activeMs, count] = [0, 0];
  const ports = { timers, activeMs: () => activeMs, loadTrimmer: () => () => count++ };
  releaseFreeMemory({ debug: assert.fail }, ports);
  const counts = [25, 2250, 2250, 2250, 2250, 2250, 2250, 25].map((busyMs) => {
    activeMs += busyMs;
    timers.advance(2500);
    return count;
  });
  assert.deepEqual(counts, [1, 2, 3, 3, 4, 4, 4, 5]);
});

test("a C library without malloc_trim is reported once", () => {
  const timers = new FakeTime();
  const logged: unknown[] = [];
  const loadTrimmer = () => {
    throw new Error("not found");
  };
  releaseFreeMemory(
    { debug: (_, fields) => logged.push(fields) },
    { timers, activeMs: () => 0, loadTrimmer },
  );
  timers.advance(60_000);
  assert.deepEqual(logged, [{ error: "not found" }]);
});
