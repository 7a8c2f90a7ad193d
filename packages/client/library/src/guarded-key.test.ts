import assert from "node:assert/strict";
import { test } from "node:test";
import { CallFailure } from "@kvorum/transport";
import { GuardedKey } from "./guarded-key.ts";
import { SmallEtcd } from "./testing/small-etcd.ts";

test("a guarded put is stored once if every second response is lost", async () => {
  const etcd = new SmallEtcd();
  const { store, client } = etcd.connect();
  const lease = await store.lease(60);
  let responsesCount = 0;
  etcd.onResponse = () => {
    if (responsesCount++ % 2 === 1) return;
    throw new CallFailure({ status: 14, message: "connection reset", isSent: true });
  };
  assert.ok(await new GuardedKey(store, "key").put({ value: "a", lease: lease.id }, [], {}));
  etcd.onResponse = () => {};
  const entry = await store.entry("key");
  assert.deepEqual([entry?.value, entry?.version], ["a", 1]);
  client.close();
});

test("a faster writer of the same key does not starve a guarded put", async () => {
  const etcd = new SmallEtcd();
  const { store, client } = etcd.connect();
  const lease = await store.lease(60);
  const retrying = store.retrying();
  const transact = retrying.transact.bind(retrying);
  let attemptsCount = 0;
  retrying.transact = async (spec, options) => {
    assert.ok(++attemptsCount <= 4);
    for (let write = 0; write < 10; write++) await store.put("key", "other");
    return await transact(spec, options);
  };
  store.retrying = () => retrying;
  assert.ok(await new GuardedKey(store, "key").put({ value: "a", lease: lease.id }, [], {}));
  assert.equal(await store.get("key"), "a");
  client.close();
});

test("a guarded put that conflicts waits 250 ms for a later one that hangs", async () => {
  const etcd = new SmallEtcd();
  const { store, client } = etcd.connect();
  const lease = await store.lease(60);
  await store.put("key", "other");
  const retrying = store.retrying();
  const transact = retrying.transact.bind(retrying);
  let attemptsCount = 0;
  retrying.transact = (spec, options) =>
    ++attemptsCount === 2 ? new Promise<never>(() => {}) : transact(spec, options);
  store.retrying = () => retrying;
  const guarded = new GuardedKey(store, "key");
  const first = guarded.put({ value: "a", lease: lease.id }, [], {});
  void guarded.put({ value: "b", lease: lease.id }, [], {});
  await etcd.time.advanceSettled(249);
  assert.equal(await store.get("key"), "other");
  await etcd.time.advanceSettled(1);
  assert.equal(await store.get("key"), "a");
  assert.ok(await first);
  client.close();
});
