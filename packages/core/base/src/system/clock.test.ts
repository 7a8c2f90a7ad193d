import assert from "node:assert/strict";
import { test } from "node:test";
import { collectGarbage } from "../testing/garbage.ts";
import { unreferencedTimers } from "./clock.ts";

test("canceled timers with distinct delays retain no memory", async () => {
  const count = 50_000;
  await collectGarbage();
  const before = process.memoryUsage().heapUsed;
  for (let i = 0; i < count; i++) unreferencedTimers.after(3_600_000 + i, () => {}).cancel();
  await collectGarbage();
  const bytes = (process.memoryUsage().heapUsed - before) / count;
  assert.ok(bytes < 50, `each timer retains ${bytes} bytes`);
});

test("canceling an unreferenced timer never keeps the process alive", async () => {
  const referencedCount = () =>
    process.getActiveResourcesInfo().filter((name) => name === "Timeout").length;
  const fired = unreferencedTimers.after(1, () => {});
  await new Promise((resolve) => setTimeout(resolve, 1));
  const before = referencedCount();
  const pending = unreferencedTimers.after(1000, () => {});
  for (const timer of [fired, pending, pending]) timer.cancel();
  assert.equal(referencedCount(), before);
});
