import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualLoop, settled } from "@kvorum/base/testing";
import { ConnectionStarts } from "./connection-starts.ts";
import { MIN_HANDSHAKE_COST_MS } from "./limits.ts";

function fixture() {
  const loop = new ManualLoop();
  const queued = new ConnectionStarts(loop, {
    minCostMs: MIN_HANDSHAKE_COST_MS,
    keepsOrder: false,
  });
  const starts = { run: (start: () => void) => queued.run({ start }) };
  const started: number[] = [];
  /**
   * Finishes the current event-loop iteration and returns how many connections start in the next
   * one.
   */
  const startsInNextIteration = (): number => {
    const before = started.length;
    loop.iterate();
    return started.length - before;
  };
  return { loop, queue: queued.queue, starts, started, startsInNextIteration };
}

test("ConnectionStarts starts a few connections per iteration, in order", () => {
  const { loop, starts, started, startsInNextIteration } = fixture();
  for (let i = 0; i < 12; i++) starts.run(() => started.push(i));
  assert.equal(started.length, 4);
  loop.iterate();
  starts.run(() => started.push(12));
  assert.equal(startsInNextIteration(), 4);
  loop.drain();
  assert.deepEqual(started, [...Array(13).keys()]);
  starts.run(() => started.push(13));
  assert.equal(started.at(-1), 13, "an idle queue starts synchronously");
});

test("ConnectionStarts starts fewer connections per iteration when they are slow", () => {
  const { loop, starts, started, startsInNextIteration } = fixture();
  for (let i = 0; i < 10; i++) {
    starts.run(() => {
      started.push(i);
      loop.nowMs += 2;
    });
  }
  assert.deepEqual(started, [0, 1]);
  loop.iterate();
  assert.deepEqual([startsInNextIteration(), startsInNextIteration()], [2, 2]);
});

test("ConnectionStarts includes work deferred to a later tick in the cost of starting a connection", async () => {
  const { loop, starts, started, startsInNextIteration } = fixture();
  let tickMs = 0;
  for (let i = 0; i < 40; i++) {
    starts.run(() => {
      started.push(i);
      process.nextTick(() => {
        loop.nowMs += tickMs;
      });
    });
  }
  loop.iterate();
  const counts: number[] = [];
  for (tickMs of [2.5, 100, 0.5]) {
    await settled();
    counts.push(startsInNextIteration());
  }
  assert.deepEqual(counts, [2, 1, 4]);
});

test("an overloaded ConnectionStarts starts growing batches, limited by their measured cost", async () => {
  const { loop, queue, starts, started, startsInNextIteration } = fixture();
  let tickMs = 0;
  for (let i = 0; i < 200; i++) {
    starts.run(() => {
      started.push(i);
      process.nextTick(() => {
        loop.nowMs += tickMs;
      });
    });
  }
  loop.iterate();
  loop.nowMs += 2000;
  const counts: number[] = [];
  for (tickMs of [2, 2, 2, 2, 2, 10, 100]) {
    await settled();
    counts.push(startsInNextIteration());
  }
  assert.deepEqual(counts, [2, 4, 8, 16, 16, 5, 1]);

  tickMs = 0;
  queue.abandonStarted();
  for (let i = 0; i < 4; i++) {
    await settled();
    assert.ok(startsInNextIteration() <= 4, "no batches while callers are leaving");
  }
});
