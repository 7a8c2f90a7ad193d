import assert from "node:assert/strict";
import { test } from "node:test";
import { BackgroundSync } from "./background-sync.ts";

test("BackgroundSync runs one sync at a time, and reports an error that only an earlier sync saw", async () => {
  const callbacks: ((error: Error | null) => void)[] = [];
  const sync = new BackgroundSync({ syncAsync: (callback) => void callbacks.push(callback) }, 10);
  await sync.wrote(9);
  assert.equal(callbacks.length, 0);
  await sync.wrote(10);
  const waiting = sync.wrote(20);
  assert.equal(callbacks.length, 1);
  callbacks[0]!(new Error("EIO"));
  await waiting;
  await sync.wrote(21);
  callbacks[1]!(null);
  await assert.rejects(sync.finish(), /EIO/);
});
