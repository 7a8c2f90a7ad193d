import assert from "node:assert/strict";
import { test } from "node:test";
import { CallerQueue, OLDEST_EVERY, OVERLOAD_MS } from "./caller-queue.ts";
import { FakeTime } from "./testing/fake-time.ts";

function fixture(count: number, options = {}) {
  const time = new FakeTime();
  const left = new Set<number>();
  const halfClosed = new Set<number>();
  const dropped: number[] = [];
  const workOf = (id: number) => ({
    id,
    hasLeft: () => left.has(id),
    mayHaveLeft: () => halfClosed.has(id),
    drop: () => void dropped.push(id),
  });
  const queue = new CallerQueue<ReturnType<typeof workOf>>(time, options);
  const push = (id: number): void => queue.push(workOf(id));
  for (let id = 0; id < count; id++) push(id);
  const take = (length: number) => Array.from({ length }, () => queue.take()?.id);
  return { time, queue, left, halfClosed, dropped, push, take };
}

test("work starts in arrival order while its callers are waiting", () => {
  const { time, take } = fixture(5);
  time.advance(10 * OVERLOAD_MS);
  assert.deepEqual(take(6), [0, 1, 2, 3, 4, undefined]);
});

test("while callers leave, the newest work starts first, and the oldest keeps a share", () => {
  const { queue, take } = fixture(10);
  queue.abandonStarted();
  assert.deepEqual(take(10), [9, 8, 7, 0, 6, 5, 4, 1, 3, 2]);
});

test("a caller that leaves is dropped, and reverses the order for a while", () => {
  const { time, queue, left, dropped, push, take } = fixture(5);
  left.add(2);
  assert.deepEqual(take(4), [4, 3, 1, 0]);
  assert.deepEqual([dropped, queue.droppedTotal], [[2], 1]);
  time.advance(OVERLOAD_MS);
  for (const id of [5, 6, 7]) push(id);
  assert.deepEqual(take(3), [5, 6, 7]);
});

test("work never starts for a caller that left since the last sweep", () => {
  const { left, dropped, take } = fixture(4);
  assert.deepEqual(take(1), [0]);
  left.add(1).add(2).add(3);
  assert.deepEqual(take(1), [undefined]);
  assert.deepEqual(dropped, [1, 2, 3]);
});

test("a patient caller is served although newer work keeps arriving", () => {
  const { queue, push, take } = fixture(1);
  queue.abandonStarted();
  const started = [];
  for (let id = 1; id <= OLDEST_EVERY; id++) {
    push(id);
    started.push(...take(1));
  }
  assert.equal(started.at(-1), 0);
});

test("an ordered queue drops callers that have left, but is never reversed", () => {
  const { time, left, take } = fixture(5, { keepsOrder: true });
  time.advance(OVERLOAD_MS);
  left.add(0);
  assert.deepEqual(take(4), [1, 2, 3, 4]);
});

test("the rank takes precedence over the order", () => {
  const { queue } = fixture(6);
  const rank = ({ id }: { id: number }): number => (id === 2 || id === 3 ? 1 : 2);
  assert.equal(queue.peek(rank)?.id, 2);
  queue.abandonStarted();
  assert.equal(queue.peek(rank)?.id, 3);
});

test("the queue reports its length, waiting times and how long it has been standing", () => {
  const { time, queue, push, take } = fixture(0);
  const reports: number[] = [];
  queue.onOverload = (standingMs) => reports.push(standingMs);
  time.advance(60_000);
  push(0);
  time.advance(500);
  push(1);
  take(1);
  assert.deepEqual(reports, []);
  time.advance(OVERLOAD_MS);
  push(2);
  const { length, oldestWaitMs, startedTotal, waitedMsTotal } = queue;
  assert.deepEqual([length, oldestWaitMs, startedTotal, waitedMsTotal], [2, OVERLOAD_MS, 1, 500]);
  assert.deepEqual(reports, [500 + OVERLOAD_MS]);
});

test("half-closed callers wait behind the others, but get one start in four", () => {
  const { queue, halfClosed, take } = fixture(10);
  for (const id of [0, 1, 2]) halfClosed.add(id);
  assert.deepEqual(take(10), [3, 4, 5, 0, 6, 7, 8, 1, 9, 2]);
  assert.equal(queue.areCallersLeaving, false);
});

test("a half-close after a second's wait counts once as leaving", () => {
  const { time, halfClosed, take } = fixture(5);
  time.advance(1000);
  halfClosed.add(0);
  assert.deepEqual(take(1), [4]);
  time.advance(OVERLOAD_MS);
  assert.deepEqual(take(4), [1, 2, 0, 3]);
});

test("evict() removes only half-closed callers, oldest first", () => {
  const { queue, halfClosed, take } = fixture(4);
  halfClosed.add(3).add(1);
  assert.deepEqual([queue.evict()?.id, queue.evict()?.id, queue.evict()], [1, 3, null]);
  assert.deepEqual(take(3), [0, 2, undefined]);
});
