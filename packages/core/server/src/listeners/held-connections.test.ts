/** Tests that the number of connections waiting for the member is bounded across all listeners. */

import assert from "node:assert/strict";
import { Duplex } from "node:stream";
import { test } from "node:test";
import { BUDGET_MS, Scheduler } from "@kvorum/base";
import { ManualLoop } from "@kvorum/base/testing";
import { HeldConnections } from "./held-connections.ts";

function waiting(maxCount: number) {
  const loop = new ManualLoop();
  const held = new HeldConnections({ maxCount, scheduler: new Scheduler(loop) });
  const add = (owner: object, count: number): Duplex[] =>
    Array.from({ length: count }, () => {
      const socket = new Duplex();
      held.add(owner, socket);
      return socket;
    });
  return { loop, held, add };
}

test("HeldConnections closes the oldest connections above a limit shared by all listeners", () => {
  const { held, add } = waiting(3);
  const [one, other] = [{}, {}];
  const sockets = [...add(one, 2), ...add(other, 3)];
  const destroyed = sockets.map((socket) => socket.destroyed);
  assert.deepEqual(destroyed, [true, true, false, false, false]);
  const taken: Duplex[] = [];
  held.release(one, (socket) => taken.push(socket));
  assert.equal(taken.length, 0);
  held.release(other, (socket) => taken.push(socket));
  assert.deepEqual(taken, sockets.slice(2));
});

test("HeldConnections releases incrementally, and stops when the listener closes", () => {
  const { loop, held, add } = waiting(1000);
  const owner = {};
  const sockets = add(owner, 48);
  const taken: Duplex[] = [];
  held.release(owner, (socket) => {
    taken.push(socket);
    loop.nowMs += BUDGET_MS / 16;
  });
  assert.equal(taken.length, 16);
  loop.iterate();
  loop.iterate();
  assert.deepEqual(taken, sockets.slice(0, 33));
  held.drop(owner);
  loop.drain();
  assert.equal(taken.length, 33);
  assert.ok(sockets.slice(33).every((socket) => socket.destroyed));
});
