import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { CallFailure } from "@kvorum/transport";
import { rejection, SmallEtcd } from "./testing/small-etcd.ts";

test("a lease re-authenticates when the server no longer accepts its token", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect({ kind: "password", name: "root", password: "pw" });
  const lease = await store.lease(9);
  const forgotten = "token 1";
  etcd.onCall = (method, metadata) => {
    const isForgotten = metadata.some(([name, value]) => name === "token" && value === forgotten);
    if (method === "LeaseKeepAlive" && isForgotten) throw rejection("InvalidAuthToken");
  };
  await etcd.time.advanceSettled(60_000);
  assert.equal(lease.isAlive, true);
  assert.equal(etcd.calls.filter((method) => method === "Authenticate").length, 2);
  await lease.release();
});

test("a lease survives an outage shorter than its TTL", async () => {
  const etcd = new SmallEtcd();
  const lease = await etcd.connect().store.lease(9);
  etcd.onCall = () => {
    if (etcd.time.monotonicMs() < 8_000) {
      throw new CallFailure({ status: 14, message: "unavailable", isSent: true });
    }
  };
  await etcd.time.advanceSettled(60_000);
  assert.equal(lease.isAlive, true);
  await lease.release();
});

test("leases survive one unresponsive member of three", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect(null, { endpoints: ["a:1", "b:1", "c:1"], callTimeoutMs: 5_000 });
  const leases = await Promise.all(Array.from({ length: 9 }, () => store.lease(9)));
  etcd.silent.add("b:1");
  await etcd.time.advanceSettled(60_000);
  assert.deepEqual(
    leases.map(({ isAlive }) => isAlive),
    leases.map(() => true),
  );
  await Promise.all(leases.map((lease) => lease.release()));
});

test("reads fail over from an unresponsive member and then avoid it", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect(null, { endpoints: ["a:1", "b:1", "c:1"], callTimeoutMs: 3_000 });
  await store.put("k", "v");
  etcd.silent.add("b:1");
  const start = etcd.time.monotonicMs();
  const reads = Promise.all(Array.from({ length: 3 }, () => store.get("k")));
  await etcd.time.advanceSettled(1_000);
  assert.deepEqual(await reads, ["v", "v", "v"]);
  for (let i = 0; i < 6; i++) await store.get("k");
  assert.equal(etcd.time.monotonicMs(), start + 1_000);
});

test("a write to an unresponsive member fails without a retry, and later writes use other members", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect(null, { endpoints: ["a:1", "b:1", "c:1"], callTimeoutMs: 3_000 });
  await store.get("k");
  etcd.silent.add("b:1");
  const writes = Promise.allSettled(Array.from({ length: 3 }, (_, at) => store.put(`${at}`, "v")));
  await etcd.time.advanceSettled(3_000);
  const failed = (await writes).filter(({ status }) => status === "rejected");
  assert.deepEqual([failed.length, etcd.keys.length], [1, 2]);
  for (let at = 0; at < 6; at++) await store.put(`later ${at}`, "v");
});

test("a lease is released even if the member disconnects before responding", async () => {
  const etcd = new SmallEtcd();
  const lease = await etcd.connect().store.lease(9);
  let responses = 0;
  etcd.onResponse = () => {
    if (++responses === 1) throw new CallFailure({ status: 14, message: "closing", isSent: true });
  };
  await lease.release();
  assert.deepEqual([etcd.leases.size, responses], [0, 1]);
});

test("released leases leak no listeners or signals on their client", async (t) => {
  const { client, store } = new SmallEtcd().connect();
  const any = t.mock.method(AbortSignal, "any");
  const before = getEventListeners(client.closing, "abort").length;
  const lease = await store.lease(9);
  await lease.release();
  // Node.js retains each derived signal for the lifetime of its source signal.
  assert.equal(any.mock.callCount(), 0);
  assert.equal(getEventListeners(client.closing, "abort").length, before);
});

test("a lease is lost if a renewal reports a TTL of -1", async () => {
  const etcd = new SmallEtcd();
  const { store, client } = etcd.connect();
  const lease = await store.lease(9);
  etcd.leases.set(lease.id, -1);
  await etcd.time.advanceSettled(3_000);
  assert.equal(lease.signal.reason?.name, "LeaseLostError");
  client.close();
});
