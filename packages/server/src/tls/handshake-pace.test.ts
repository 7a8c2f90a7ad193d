import assert from "node:assert/strict";
import { test } from "node:test";
import { HandshakePace } from "./handshake-pace.ts";
import { HANDSHAKES_PER_TURN } from "./limits.ts";

/** A pace whose turns the test runs, on a clock that it sets. */
function paced() {
  const turns: (() => void)[] = [];
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs, wallMs: () => 0 };
  const pace = new HandshakePace({
    clock,
    timers: {
      after: () => assert.fail("no delays"),
      soon: (callback) => {
        turns.push(callback);
        return { cancel: () => {} };
      },
    },
  });
  const nextTurn = (): void => {
    for (const turn of turns.splice(0)) turn();
  };
  return { pace, clock, turns, nextTurn };
}

test("HandshakePace starts fewer in a turn when they take long", () => {
  const { pace, clock, nextTurn } = paced();
  const started: number[] = [];
  for (let i = 0; i < 6; i++) {
    pace.run(() => {
      started.push(i);
      clock.nowMs += 3;
    });
  }
  assert.deepEqual(started, [0, 1]);
  nextTurn();
  assert.deepEqual(started, [0, 1, 2, 3]);
  nextTurn();
  assert.deepEqual(started, [0, 1, 2, 3, 4, 5]);
});

test("HandshakePace starts a few in each turn, in order", () => {
  const { pace, turns, nextTurn } = paced();
  const started: number[] = [];
  for (let i = 0; i < 2 * HANDSHAKES_PER_TURN + 1; i++) pace.run(() => started.push(i));
  assert.equal(started.length, HANDSHAKES_PER_TURN);
  nextTurn();
  assert.equal(started.length, 2 * HANDSHAKES_PER_TURN);
  // Behind the one that waits.
  pace.run(() => started.push(-1));
  assert.equal(pace.waitingCount, 2);
  nextTurn();
  assert.deepEqual(started.slice(-2), [2 * HANDSHAKES_PER_TURN, -1]);
  nextTurn();
  pace.run(() => started.push(-2));
  assert.equal(started.at(-1), -2);
  nextTurn();
  nextTurn();
  assert.equal(turns.length, 0);
});

test("HandshakePace counts the work that follows a start in a tick", async () => {
  const { pace, clock, nextTurn } = paced();
  for (let i = 0; i < 20; i++) pace.run(() => {});
  const started: number[] = [];
  for (const tickMs of [HANDSHAKES_PER_TURN * 2.5, 100, 0.5]) {
    clock.nowMs += tickMs;
    await Promise.resolve();
    const before = pace.waitingCount;
    nextTurn();
    started.push(before - pace.waitingCount);
  }
  assert.deepEqual(started, [2, 1, HANDSHAKES_PER_TURN]);
});
