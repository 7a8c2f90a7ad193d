import assert from "node:assert/strict";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { LiveMap } from "./recipes/live-map.ts";
import { rejection, SmallEtcd } from "./testing/small-etcd.ts";

/** Connects a client that has a password to a server whose authentication is still disabled. */
async function connectBeforeAuth() {
  const etcd = new SmallEtcd();
  etcd.onCall = (method) => {
    if (method === "Authenticate") throw rejection("AuthNotEnabled");
  };
  const { store } = etcd.connect({ kind: "password", name: "app", password: "secret" });
  await store.put("k", "old");
  const enableAuth = (): void => {
    etcd.onCall = (method, metadata) => {
      const hasToken = metadata.some(([name]) => name === "token");
      if (method !== "Authenticate" && !hasToken) throw rejection("UserEmpty");
    };
  };
  return { etcd, store, enableAuth };
}

test("concurrent calls log in after authentication is enabled", async () => {
  const { store, enableAuth } = await connectBeforeAuth();
  enableAuth();
  const values = await Promise.all([1, 2, 3].map(() => store.get("k")));
  assert.deepEqual(values, ["old", "old", "old"]);
});

test("a lease stays alive after authentication is enabled", async () => {
  const { etcd, store, enableAuth } = await connectBeforeAuth();
  const lease = await store.lease(5);
  enableAuth();
  await etcd.time.advanceSettled(20_000);
  assert.equal(lease.isAlive, true);
});

test("a LiveMap stays current after authentication is enabled", async () => {
  const { etcd, store, enableAuth } = await connectBeforeAuth();
  etcd.onResponse = enableAuth;
  const map = await LiveMap.open(store, {});
  await etcd.time.advanceSettled(1_000);
  await store.put("k", "new");
  await settled();
  assert.deepEqual([map.get("k")?.value, map.failure], ["new", null]);
  map.close();
});
