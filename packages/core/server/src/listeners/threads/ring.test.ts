import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextIteration } from "node:timers/promises";
import { SeededRandom } from "@kvorum/base";
import { testSeed } from "@kvorum/base/testing";
import { createRing, NO_DATA, RingReader, RingWriter } from "./ring.ts";

const SEED = testSeed(1);

function setUp() {
  const ring = createRing(1024);
  const read: string[] = [];
  const state = { wakeUps: 0 };
  const reader = new RingReader(ring, (type, id, data) =>
    read.push(`${type} ${id} ${Buffer.from(data).toString("hex")}`),
  );
  const wakeReader = (): void => {
    state.wakeUps++;
    setImmediate(() => reader.wake());
  };
  return { writer: new RingWriter(ring, { wakeReader, defer: queueMicrotask }), read, state };
}

test(`records arrive whole and in order through a ring that is often full (seed ${SEED})`, async () => {
  const { writer, read } = setUp();
  const random = new SeededRandom(SEED);
  const written: string[] = [];
  for (let id = -1000; id < 1000; id++) {
    const type = 1 + random.below(15);
    const data = Buffer.alloc(random.below(257), id);
    while (!writer.tryWrite(type, id, data)) await nextIteration();
    written.push(`${type} ${id} ${data.toString("hex")}`);
  }
  while (read.length < written.length) await nextIteration();
  assert.deepEqual(read, written);
});

test("a batch wakes the reader once, and an idle reader is woken again", async () => {
  const { writer, read, state } = setUp();
  for (let round = 1; round <= 2; round++) {
    for (let id = 0; id < 100; id++) writer.tryWrite(1, id, NO_DATA);
    for (let i = 0; i < 4; i++) await nextIteration();
    assert.deepEqual([state.wakeUps, read.length], [round, 100 * round]);
  }
});

test("a record is rejected if it would use the spare bytes", () => {
  const { writer } = setUp();
  const data = new Uint8Array(248);
  const results = [512, 512, 512, 0].map((spareBytes) => writer.tryWrite(1, 1, data, spareBytes));
  assert.deepEqual(results, [true, true, false, true]);
});
