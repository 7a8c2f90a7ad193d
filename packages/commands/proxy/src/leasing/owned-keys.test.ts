import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import type { mvccpb } from "@kvorum/proto";
import { DECLINED_KEY_MS, IDLE_OWNED_KEY_MS, MAX_OWNED_BYTES, MAX_OWNED_KEYS } from "../limits.ts";
import { OwnedKeys } from "./owned-keys.ts";

const ownership = { createRevision: 5, seenRevision: 5 };

function start(): { time: FakeTime; keys: OwnedKeys; givenUp: string[]; own: typeof own } {
  const time = new FakeTime();
  const givenUp: string[] = [];
  const keys = new OwnedKeys({ clock: time, onGivenUp: (name) => givenUp.push(name) });
  const own = (name: string, valueBytes = 1, lease = 0n): void => {
    const read = keys.beginRead(name)!;
    keys.own(read, ownership, kvOf(name, valueBytes, lease));
    keys.finishRead(read);
  };
  return { time, keys, givenUp, own };
}

function kvOf(name: string, valueBytes = 1, lease = 0n): mvccpb.KeyValue {
  const value = new Uint8Array(valueBytes);
  return { key: utf8ToBytes(name), value, createRevision: 2, modRevision: 2, version: 1, lease };
}

const written = (name: string) => ({ names: new Set([name]), ranges: [] });

test("at capacity, keys in use are kept and idle keys are evicted", () => {
  const { time, keys, givenUp, own } = start();
  for (let i = 0; i < MAX_OWNED_KEYS; i++) own(String(i));
  assert.ok(!keys.mayOwn("new"));
  time.advance(IDLE_OWNED_KEY_MS);
  assert.ok(keys.find("0") !== null);
  assert.ok(keys.mayOwn("new"));
  own("new");
  assert.equal(keys.size, MAX_OWNED_KEYS);
  assert.deepEqual(givenUp, ["1"]);
  own("large", MAX_OWNED_BYTES);
  assert.equal(keys.size, 0);
  own("again", MAX_OWNED_BYTES / 2);
  assert.equal(keys.size, 1, "released keys no longer count toward the limit");
});

test("a key that another proxy requests is released and not reacquired for a while", () => {
  const { time, keys, givenUp, own } = start();
  own("a");
  keys.recordChanged("a", ownership.createRevision, ownership.createRevision);
  assert.ok(keys.find("a") !== null, "the creation of its own record is ignored");
  keys.recordChanged("a", 9, ownership.createRevision);
  assert.equal(keys.find("a"), null);
  assert.deepEqual(givenUp, ["a"]);
  assert.ok(!keys.mayOwn("a"));
  time.advance(DECLINED_KEY_MS);
  assert.ok(keys.mayOwn("a"));
});

test("a revocation request that arrives before the response is honored", () => {
  const { keys, givenUp } = start();
  const read = keys.beginRead("a")!;
  keys.recordChanged("a", 9, ownership.createRevision);
  keys.own(read, ownership, null);
  keys.finishRead(read);
  assert.equal(keys.find("a"), null);
  assert.ok(givenUp.includes("a"));
});

test("an ownership record is released if the response that created it was lost", () => {
  const { keys, givenUp } = start();
  const read = keys.beginRead("a")!;
  keys.recordChanged("a", 5, 5);
  keys.finishRead(read);
  keys.recordChanged("b", 6, 6);
  assert.deepEqual(givenUp, ["a", "b"]);
});

test("a key's value is unknown during a write, and after overlapping writes", () => {
  const { keys, own } = start();
  own("a");
  const one = keys.beginWrite(written("a"));
  assert.equal(keys.find("a"), null);
  assert.equal(keys.beginRead("a"), null);
  keys.finishWrite(one, { changes: [], revision: 0 });
  assert.ok(keys.find("a") !== null);
  const [two, three] = [keys.beginWrite(written("a")), keys.beginWrite(written("a"))];
  keys.finishWrite(two, { changes: [], revision: 0 });
  keys.finishWrite(three, { changes: [], revision: 0 });
  assert.equal(keys.find("a"), null);
  const read = keys.beginRead("a")!;
  const four = keys.beginWrite({ names: new Set(), ranges: [{ start: "a", end: null }] });
  keys.learn(read, kvOf("a"));
  keys.finishRead(read);
  keys.finishWrite(four, { changes: [], revision: 0 });
  assert.equal(keys.find("a"), null, "the value read may predate the write");
});

test("a key is released if a write's outcome is unknown, or if it is attached to a lease", () => {
  const { keys, givenUp, own } = start();
  own("a");
  keys.finishWrite(keys.beginWrite(written("a")), null);
  own("b", 1, 7n);
  assert.deepEqual([keys.size, ...givenUp], [0, "a", "b"]);
});
