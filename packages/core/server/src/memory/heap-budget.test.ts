import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as collection } from "node:timers/promises";
import { FakeTime } from "@kvorum/base/testing";
import { FakeHeap } from "../testing/memory-server.ts";
import { HeapBudget, type HeapUse } from "./heap-budget.ts";
import { oldGenerationBytes } from "./process-heap.ts";

const MIB = 2 ** 20;
const USES = ["watcher", "data", "stream"] as const;

function start(live: number) {
  const heap = new FakeHeap(1000 * MIB);
  heap.live = live;
  const clock = new FakeTime();
  const rejected: HeapUse[] = [];
  const budget = new HeapBudget({ heap, clock, onRejected: (use) => rejected.push(use) });
  const admitted = () => USES.filter((use) => budget.admits(use, MIB));
  return { heap, clock, budget, rejected, admitted };
}

test("HeapBudget rejects watchers first, then data, then streams", () => {
  assert.deepEqual(start(0.5).admitted(), USES);
  assert.deepEqual(start(0.65).admitted(), ["data", "stream"]);
  assert.deepEqual(start(0.75).admitted(), ["stream"]);
  const full = start(0.85);
  assert.deepEqual(full.admitted(), []);
  assert.deepEqual(full.rejected, USES);
});

test("HeapBudget collects garbage instead of rejecting because of it", async () => {
  const { heap, admitted } = start(0.3);
  admitted();
  assert.equal(heap.collections, 0);
  heap.garbage = 0.5;
  assert.deepEqual(admitted(), USES);
  await collection();
  assert.equal(heap.collections, 1);
});

test("HeapBudget stops a flood at the threshold before any collection completes", () => {
  const { heap, budget } = start(0.1);
  while (budget.admits("watcher", 10_000)) heap.live += 10_000 / heap.limitBytes;
  assert.ok(heap.live > 0.59 && heap.live <= 0.6, String(heap.live));
});

test("HeapBudget notices state that it did not admit, such as replicated leases", async () => {
  const { heap, admitted } = start(0.1);
  heap.live = 0.75;
  admitted();
  await collection();
  assert.deepEqual(admitted(), ["stream"]);
});

test("HeapBudget rejects everything at a critical usage without waiting for a collection", () => {
  const { heap, admitted } = start(0.1);
  heap.garbage = 0.82;
  assert.deepEqual(admitted(), []);
});

test("HeapBudget limits the rate of collections and recovers once state is released", async () => {
  const { heap, clock, admitted } = start(0.85);
  admitted();
  await collection();
  [heap.live, heap.garbage] = [0.1, 0.75];
  assert.deepEqual(admitted(), []);
  assert.equal(heap.collections, 1);
  clock.advance(1000);
  admitted();
  await collection();
  assert.deepEqual(admitted(), USES);
});

test("oldGenerationBytes() excludes the young generation from V8's limit", () => {
  const old = (limitMib: number, ...options: string[]) =>
    oldGenerationBytes(limitMib * MIB, options) / MIB;
  assert.equal(old(392, "--max-old-space-size=100", "--max_old_space_size=200"), 200);
  assert.equal(old(4144, "--max-semi-space-size=16"), 4096);
  assert.equal(old(4288, "--max-old-space-size=9000"), 4096);
  assert.equal(old(260), 130);
  // On a host with 1 GiB, the old generation has 512 MiB.
  assert.equal(Math.round(oldGenerationBytes(560 * MIB, [], true) / MIB), 472);
});
