import assert from "node:assert/strict";
import { test } from "node:test";
import { indexForClient, ResultCache } from "./result-cache.ts";

/** Returns a function that reads one result at a revision, and returns the index for the client. */
function reader() {
  const cache = new ResultCache();
  return async (revision: number, clientIndex: number, { floor = 0, last = revision } = {}) => {
    const version = { revision, floor, tag: String(revision) };
    const result = await cache.get("key", version, async () => ({ body: "[]" }));
    return indexForClient(result, { first: revision, last }, clientIndex);
  };
}

test("a client is woken once if its index is a revision that this member did not read", async () => {
  const read = reader();
  assert.equal(await read(10, 0), 10);
  assert.equal(await read(30, 20), 30);
  assert.equal(await read(40, 30), 30);
});

test("a client blocks if its index is a revision with the same result, or is not outdated", async () => {
  const read = reader();
  await read(10, 0);
  await read(20, 0);
  for (const clientIndex of [10, 20, 30]) assert.equal(await read(30, clientIndex), clientIndex);
  assert.equal(await read(30, 40), 10);
});

test("the known revisions are bounded, but those that clients still use are kept", async () => {
  const read = reader();
  await read(10, 0);
  await read(11, 0);
  for (let revision = 12; revision < 100; revision++) assert.equal(await read(revision, 11), 11);
  assert.equal(await read(100, 12), 100);
});

test("an outdated index stays outdated for a retry, or for a second client", async () => {
  const read = reader();
  await read(10, 0);
  assert.equal(await read(30, 20), 30);
  assert.equal(await read(30, 20), 30);
});

test("a client without an index, or with one from before the result, gets the index of the result", async () => {
  const read = reader();
  await read(10, 0);
  for (const clientIndex of [0, 5]) assert.equal(await read(30, clientIndex), 10);
});

test("a client keeps an index between the last change and the view's revision", async () => {
  const read = reader();
  await read(10, 0);
  assert.equal(await read(20, 25, { last: 27 }), 25);
  assert.equal(await read(30, 25), 25);
  assert.equal(await read(40, 26), 40);
});

test("an unchanged result gets a new index if the floor has passed it", async () => {
  const read = reader();
  await read(10, 0);
  await read(20, 0);
  assert.equal(await read(30, 20, { floor: 30 }), 30);
  assert.equal(await read(40, 0, { floor: 30 }), 30);
});
