import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeTime } from "@kvorum/base/testing";
import { startDefragRelief } from "./defrag-relief.ts";

function start(hasPeer = true) {
  const timers = new FakeTime();
  const backend = { pendingBytes: 0 };
  const events: string[] = [];
  const readers: ((error: null) => void)[] = [];
  const finish = startDefragRelief({
    backend,
    timers,
    limits: { pendingBackendBytes: 400 },
    reads: { afterReadIndex: (reader) => readers.push(reader) },
    resign: () => events.push("resign"),
    hasPeer: () => hasPeer,
    redirect: () => {
      events.push("redirect");
      return () => events.push("serve");
    },
  });
  const eventsAt = (pendingBytes: number) => {
    backend.pendingBytes = pendingBytes;
    timers.advance(1000);
    return events.splice(0);
  };
  return { eventsAt, finish, readers };
}

test("a defragmenting leader resigns only once its pending writes near the limit", () => {
  const { eventsAt, finish, readers } = start();
  assert.deepEqual(eventsAt(100), []);
  assert.deepEqual(eventsAt(101), ["resign"]);
  finish();
  assert.deepEqual([eventsAt(400), readers], [[], []]);
});

test("a member without peers keeps its clients, because it can still serve their reads", () => {
  assert.deepEqual(start(false).eventsAt(401), ["resign"]);
});

test("clients are redirected before the limit, and until the member has caught up", () => {
  const { eventsAt, finish, readers } = start();
  assert.deepEqual(eventsAt(301), ["resign", "redirect"]);
  assert.deepEqual(eventsAt(401), ["resign"]);
  finish();
  assert.deepEqual(eventsAt(0), []);
  readers[0]!(null);
  assert.deepEqual(eventsAt(0), ["serve"]);
});
