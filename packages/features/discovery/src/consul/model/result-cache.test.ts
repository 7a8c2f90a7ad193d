import assert from "node:assert/strict";
import { test } from "node:test";
import { indexForClient, ResultCache } from "./result-cache.ts";

/** Returns a function that reads one result at a revision, and returns the index for the client. */
function reader() {
  const cache = new ResultCache();
  return async (revision: number, clientIndex: number) => {
    const version = { revision, tag: String(revision) };
    const result = await cache.get("key", version, async () => ({ body: "[]" }));
    return indexForClient(result, revision, clientIndex);
  };
}

test("a client is woken once if its index is a revision that this member did not read", async () => {
  const read = reader();
  assert.equal(await read(10, 0), 10);
  assert.equal(await read(30, 20), 30);
  assert.equal(await read(40, 30), 10);
});

test("a client blocks if its index is a revision with the same result, or is not outdated", async () => {
  const read = reader();
  await read(10, 0);
  await read(20, 0);
  for (const clientIndex of [10, 20, 30, 40]) assert.equal(await read(30, clientIndex), 10);
});

test("the known revisions are bounded, but those that clients still use are kept", async () => {
  const read = reader();
  await read(10, 0);
  await read(11, 0);
  for (let revision = 12; revision < 100; revision++) assert.equal(await read(revision, 11), 10);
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

/** Returns the index after a change of permissions at revision 30, for a client that last sent `clientIndex`. */
async function indexAfterGrant(clientIndex: number) {
  const cache = new ResultCache();
  const read = async (revision: number, tag: string, body: string, sent: number) => {
    const result = await cache.get("key", { revision, tag }, async () => ({ body }));
    return indexForClient(result, revision, sent);
  };
  await read(10, "a", "[]", 0);
  await read(30, "b", "[]", clientIndex);
  return read(30, "c", "[1]", 0);
}

test("a change of permissions advances the index beyond that of a client that was woken", async () => {
  assert.equal(await indexAfterGrant(20), 31, "woken by this member");
  assert.equal(await indexAfterGrant(30), 31, "woken by another member");
});

test("a change of permissions takes the current revision if no client holds it", async () => {
  for (const clientIndex of [0, 10, 40]) assert.equal(await indexAfterGrant(clientIndex), 30);
});
