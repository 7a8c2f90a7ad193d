import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { LiveKeys } from "./live-keys.ts";

test("the newest record of each key decides whether it is counted", () => {
  const random = new SeededRandom(1);
  const keys = new LiveKeys();
  const newest = new Map<string, { revision: number; isDeleted: boolean }>();
  for (let i = 0; i < 20_000; i++) {
    const name = `/registry/pods/${random.below(8000)}`;
    const [revision, isDeleted] = [2 ** 40 + random.below(10), random.below(3) === 0];
    keys.add(Buffer.from(name), revision, isDeleted);
    if (revision >= (newest.get(name)?.revision ?? 0)) newest.set(name, { revision, isDeleted });
  }
  const live = [...newest.values()].flatMap((key) => (key.isDeleted ? [] : key.revision));
  const isEven = (revision: number) => revision % 2 === 0;
  assert.deepEqual([keys.count(), keys.count(isEven)], [live.length, live.filter(isEven).length]);
});

test("the names of the keys are not retained", () => {
  const usedBytes = () => process.memoryUsage().heapUsed + process.memoryUsage().arrayBuffers;
  const [keys, name, before] = [new LiveKeys(), Buffer.alloc(8192), usedBytes()];
  for (let i = 0; i < 2000; i++) {
    name.writeUInt32BE(i);
    keys.add(name, 2, false);
  }
  assert.ok(usedBytes() - before < (2000 * name.length) / 2);
  assert.equal(keys.count(), 2000);
});
