import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { CredentialsCache } from "./credentials-cache.ts";

test("a failing renewal keeps valid credentials, and is retried at intervals", async () => {
  let [nowMs, loadsCount, isDown] = [0, 0, false];
  const load = async () => {
    loadsCount++;
    if (isDown) throw new Error("throttled");
    return { value: nowMs, expiresMs: nowMs + 900_000 };
  };
  const cache = new CredentialsCache(load, { wallMs: () => nowMs, monotonicMs: () => nowMs });
  assert.deepEqual([await Promise.all([cache.get(), cache.get()]), loadsCount], [[0, 0], 1]);

  isDown = true;
  for (; nowMs < 900_000; nowMs += 1000) {
    assert.equal(await cache.get(), 0);
    await settle();
  }
  assert.equal(loadsCount, 11);
  for (let i = 0; i < 5; i++) await assert.rejects(cache.get(), /throttled/);
  assert.equal(loadsCount, 12);

  isDown = false;
  nowMs += 1000;
  assert.equal(await cache.get(), nowMs);
});
