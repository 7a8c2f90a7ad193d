import assert from "node:assert/strict";
import { test } from "node:test";
import { CallFailure } from "@kvorum/transport";
import { Topic } from "./recipes/topic.ts";
import type { Store } from "./store.ts";
import { SmallEtcd } from "./testing/small-etcd.ts";

async function firstRevision(changes: AsyncIterable<{ revision: number }>): Promise<number> {
  for await (const { revision } of changes) return revision;
  assert.fail("the iteration has finished");
}

test("a watch and a subscription report the writes before their iteration, but none before their creation", async () => {
  const etcd = new SmallEtcd();
  const [{ store }, { store: other }] = [etcd.connect(), etcd.connect()];
  await store.put("k", "old");
  const all = [store.watch("k"), new Topic(store, "k").subscribe()];
  await store.delete("missing");
  assert.deepEqual(etcd.calls, ["Put", "Range", "DeleteRange"]);
  const { revision } = await other.put("k", "new");
  await other.put("k", "newer");
  for (const changes of all) assert.equal(await firstRevision(changes), revision);
});

const LATER_CALLS: Record<string, (store: Store) => Promise<unknown>> = {
  put: (store) => store.put("k", "new"),
  delete: (store) => store.delete("k"),
  transaction: (store) => store.transaction({ do: [{ put: "k", value: "new" }] }),
  get: (store) => store.get("k"),
};

for (const [name, call] of Object.entries(LATER_CALLS)) {
  test(`${name}() determines the start if the watch's own read fails`, async () => {
    const etcd = new SmallEtcd();
    const [{ store }, { store: other }] = [etcd.connect(), etcd.connect()];
    const { revision } = await store.put("k", "old");
    etcd.onCall = () => {
      etcd.onCall = () => {};
      throw new Error("the read is lost");
    };
    const watch = store.watch("k");
    await call(store);
    await other.put("k", "newer");
    assert.equal(await firstRevision(watch), revision + 1);
  });
}

test("a watch stops while its read is pending, if its signal is aborted", async () => {
  const etcd = new SmallEtcd();
  etcd.silent.add("a:1");
  const stop = new AbortController();
  const next = etcd.connect().store.watch("k", { signal: stop.signal }).revisions().next();
  await etcd.time.advanceSettled(0);
  stop.abort();
  assert.equal((await next).done, true);
});

test("an aborted watch cancels its read, unless another watch needs it", async () => {
  const etcd = new SmallEtcd();
  etcd.silent.add("a:1");
  const { store, client } = etcd.connect();
  let isPending = true;
  client.observeCalls((_path, _request, read) => void read.catch(() => (isPending = false)));
  const stops = [new AbortController(), new AbortController()];
  const watches = stops.map(({ signal }) => store.watch("k", { signal }));
  for (const [index, watch] of watches.entries()) {
    await etcd.time.advanceSettled(0);
    assert.equal(isPending, true);
    stops[index]!.abort();
    await watch.revisions().next();
  }
  await etcd.time.advanceSettled(0);
  assert.equal(isPending, false);
});

test("a watch whose reads fail during an outage reports the client's next write", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  etcd.onCall = (method) => {
    if (method !== "Put") throw new CallFailure({ status: 14, message: "down", isSent: true });
  };
  const first = firstRevision(store.watch("k"));
  for (let step = 0; step < 100; step++) await etcd.time.advanceSettled(100);
  const { revision } = await store.put("k", "new");
  etcd.onCall = () => {};
  for (let step = 0; step < 10; step++) await etcd.time.advanceSettled(100);
  await store.put("k", "newer");
  assert.equal(await first, revision);
});

test("a second iteration does not repeat the changes of the first", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const watch = store.watch("k");
  const { revision } = await store.put("k", "new");
  assert.equal(await firstRevision(watch), revision);
  const second = firstRevision(watch);
  await etcd.time.advanceSettled(0);
  await store.put("k", "newer");
  assert.equal(await second, revision + 1);
});

test("a watch fails if the store was restored before its iteration", async () => {
  const [etcd, restored] = [new SmallEtcd(), new SmallEtcd()];
  const { store, client } = etcd.connect();
  const other = restored.connect().client;
  await store.put("k", "old");
  const watch = store.watch("k");
  await etcd.time.advanceSettled(0);
  Object.assign(client, { unary: other.unary.bind(other), stream: other.stream.bind(other) });
  await assert.rejects(firstRevision(watch), { name: "CompactedError", message: /went back/ });
});

test("an awaited watch or subscription has its start, even if the first read fails", async () => {
  const etcd = new SmallEtcd();
  const [{ store }, { store: other }] = [etcd.connect(), etcd.connect()];
  for (const open of [() => store.watch("k"), () => new Topic(store, "k").subscribe()]) {
    etcd.onCall = () => {
      throw new CallFailure({ status: 14, message: "down", isSent: true });
    };
    const started = open();
    let isStarted = false;
    void started.then(() => (isStarted = true));
    await etcd.time.advanceSettled(1000);
    assert.equal(isStarted, false);
    etcd.onCall = () => {};
    for (let step = 0; step < 10; step++) await etcd.time.advanceSettled(100);
    const changes = await started;
    assert.equal(changes, started);
    const { revision } = await other.put("k", "new");
    assert.equal(await firstRevision(changes), revision);
  }
});

test("awaiting a watch finishes if its signal is aborted", async () => {
  const etcd = new SmallEtcd();
  etcd.silent.add("a:1");
  const stop = new AbortController();
  const started = Promise.resolve(etcd.connect().store.watch("k", { signal: stop.signal }));
  await etcd.time.advanceSettled(0);
  stop.abort();
  assert.equal((await (await started).revisions().next()).done, true);
});
