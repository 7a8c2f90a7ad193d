/** A waiter must not get stuck on a member that has lost its leader. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { HOLDER_WATCH_DELAY_MS } from "../limits.ts";
import type { Store } from "../store.ts";
import { rejection, SmallEtcd } from "../testing/small-etcd.ts";
import { Election } from "./election.ts";
import type { LockHandle } from "./holding.ts";
import { Mutex } from "./mutex.ts";

const recipes: Readonly<Record<string, (store: Store) => Promise<LockHandle>>> = {
  Mutex: (store) => new Mutex(store, "x").acquire({ ttlSeconds: 600 }),
  Election: (store) => new Election(store, "x").campaign("me", { ttlSeconds: 600 }),
};

for (const [name, take] of Object.entries(recipes)) {
  test(`${name}: a waiter requires a member with a leader and retries until there is one`, async () => {
    const etcd = new SmallEtcd();
    const { store } = etcd.connect();
    const first = await take(store);
    let requested = 0;
    etcd.onCall = (method, metadata) => {
      if (method !== "Watch") return;
      assert.ok(metadata.some(([key, value]) => key === "hasleader" && value === "true"));
      if (++requested <= 3) throw rejection("NoLeader");
    };
    const second = take(store);
    await settled();
    await etcd.time.advanceSettled(HOLDER_WATCH_DELAY_MS - 1);
    assert.equal(requested, 4);
    await first.release();
    await (await second).release();
  });
}
