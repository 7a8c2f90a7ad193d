import assert from "node:assert/strict";
import { test } from "node:test";
import { Scheduler } from "@kvorum/base";
import { ManualLoop } from "@kvorum/base/testing";
import { FlushQueue } from "./flush-queue.ts";

/** A queue in which every write takes an eighth of a millisecond. */
function fixture() {
  const loop = new ManualLoop();
  const written: string[] = [];
  const queue = new FlushQueue(new Scheduler(loop));
  const add = (name: string, isResponse: boolean) => {
    const flush = () => {
      loop.nowMs += 1 / 8;
      written.push(name);
    };
    queue.add({ flush }, isResponse);
  };
  return { add, written, loop };
}

test("output is written in the iteration in which it was added", async () => {
  const { add, written, loop } = fixture();
  add("message", false);
  add("response", true);
  assert.deepEqual(written, []);
  await null;
  assert.deepEqual(written, ["message", "response"]);
  assert.ok(loop.isIdle);
});

test("messages for a thousand connections are time-sliced, and responses take priority", async () => {
  const { add, written, loop } = fixture();
  for (let i = 0; i < 1000; i++) add(`message ${i}`, false);
  await null;
  assert.equal(written.length, 32, "written in one iteration");
  add("last message", false);
  add("response", true);
  await null;
  assert.deepEqual(written.slice(32), ["response"]);
  assert.ok(loop.drain().every((durationMs) => durationMs <= 4));
  assert.equal(written.length, 1002);
  assert.equal(written[33], "message 32");
  assert.equal(written.at(-1), "last message");
  add("later", false);
  await null;
  assert.equal(written.at(-1), "later");
});
