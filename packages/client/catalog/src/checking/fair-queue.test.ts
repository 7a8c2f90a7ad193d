import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { FairQueue } from "./fair-queue.ts";

test("a group of hanging jobs leaves slots for others, and the total is limited", async () => {
  const time = new FakeTime();
  const queue = new FairQueue(time, 40, 30);
  const started = new Map<string, number>();
  const add = (group: string, count: number) =>
    Array.from({ length: count }, () =>
      queue.add(group, () => {
        started.set(group, (started.get(group) ?? 0) + 1);
        return new Promise((resolve) => time.after(1000, resolve));
      }),
    );
  add("greedy", 100);
  await time.advanceSettled(1);
  assert.deepEqual([...started], [["greedy", 30]]);
  add("other", 15).at(-1)!.cancel();
  await time.advanceSettled(1);
  assert.deepEqual([started.get("other"), queue.waitingCount], [10, 74]);
  await time.advanceSettled(10_000);
  assert.deepEqual(Object.fromEntries(started), { greedy: 100, other: 14 });
});
