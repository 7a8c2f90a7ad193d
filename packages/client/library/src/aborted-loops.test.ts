import assert from "node:assert/strict";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { createRawApi } from "./raw.ts";
import { Election } from "./recipes/election.ts";
import { LiveMap } from "./recipes/live-map.ts";
import { LiveValue } from "./recipes/live-value.ts";
import { Topic } from "./recipes/topic.ts";
import type { Store } from "./store.ts";
import { SmallEtcd } from "./testing/small-etcd.ts";

/** Writes a and b in one transaction, and then c and d in one each. */
async function writeBacklog(store: Store): Promise<void> {
  await store.transaction({ do: ["a", "b"].map((put) => ({ put, value: "" })) });
  for (const key of ["c", "d"]) await store.put(key, "");
}

/** Returns all items of a loop whose signal is aborted at the first one, after `prepare` has run. */
async function abortedAtFirst<Item>(
  iterate: (signal: AbortSignal) => AsyncIterable<Item> | Promise<AsyncIterable<Item>>,
  prepare: () => unknown = () => {},
): Promise<Item[]> {
  const stop = new AbortController();
  const items: Item[] = [];
  for await (const item of await iterate(stop.signal)) {
    if (items.push(item) > 1) continue;
    await prepare();
    await settled();
    stop.abort();
  }
  return items;
}

const keysOf = (items: readonly { key: string }[]): string => items.map(({ key }) => key).join();

test("an aborted watch finishes its transaction and drops its backlog", async () => {
  const { store } = new SmallEtcd().connect();
  await writeBacklog(store);
  const changes = await abortedAtFirst((signal) => store.watch({}, { from: 1, signal }));
  assert.equal(keysOf(changes), "a,b");
});

test("a watch that is aborted after it has failed leaves no gap", async () => {
  const etcd = new SmallEtcd();
  const { store, client } = etcd.connect();
  await writeBacklog(store);
  const changes = await abortedAtFirst(
    (signal) => store.watch({}, { from: 1, signal }),
    async () => {
      await store.put("e", "");
      await settled();
      client.close();
      await etcd.time.advanceSettled(1_000);
    },
  );
  assert.equal(keysOf(changes), "a,b");
});

test("an aborted subscriber drops its backlog", async () => {
  const topic = new Topic(new SmallEtcd().connect().store, "t");
  for (const message of ["1", "2"]) await topic.publish(message);
  const messages = await abortedAtFirst((signal) => topic.subscribe({ from: 1, signal }));
  assert.equal(messages.length, 1);
});

for (const isClosed of [false, true]) {
  test(`an aborted LiveMap.changes() finishes its transaction and drops its backlog (closed: ${isClosed})`, async () => {
    const { store } = new SmallEtcd().connect();
    const map = await LiveMap.open(store, {});
    const changes = await abortedAtFirst(
      async (signal) => {
        const buffered = map.changes({ signal });
        await writeBacklog(store);
        return buffered;
      },
      () => isClosed && map.close(),
    );
    assert.equal(keysOf(changes), "a,b");
    map.close();
  });
}

test("an aborted LiveMap.changes() drops the other differences that a reload has found", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  etcd.onCall = (method) => {
    if (method === "Watch") etcd.compact();
  };
  const map = await LiveMap.open(store, {});
  etcd.onCall = (method) => {
    if (method !== "Watch") return;
    etcd.onCall = () => {};
    for (const key of ["a", "b"]) void store.put(key, "");
    etcd.compact();
  };
  assert.equal(keysOf(await abortedAtFirst((signal) => map.changes({ signal }))), "a");
  assert.equal(map.size, 2);
  map.close();
});

test("LiveMap.changes() yields its backlog after the map is closed", async () => {
  const { store } = new SmallEtcd().connect();
  const map = await LiveMap.open(store, {});
  const changes = map.changes({ signal: new AbortController().signal });
  await writeBacklog(store);
  await settled();
  map.close();
  const received = [];
  for await (const change of changes) received.push(change);
  assert.equal(keysOf(received), "a,b,c,d");
});

test("an aborted LiveValue.changes() leaves a missed value to the next loop", async () => {
  const { store } = new SmallEtcd().connect();
  const live = await LiveValue.open(store, "k");
  assert.equal(live.current, null);
  await store.put("k", "new");
  await settled();
  const stop = new AbortController();
  const changes = live.changes({ signal: stop.signal });
  stop.abort();
  assert.equal((await changes.next()).done, true);
  assert.equal((await live.changes().next()).value, "new");
  live.close();
});

test("an aborted observe() drops its backlog", async () => {
  const election = new Election(new SmallEtcd().connect().store, "e");
  const leadership = await election.campaign("1");
  const stop = new AbortController();
  const leaders = election.observe({ signal: stop.signal });
  await leaders.next();
  for (const value of ["2", "3"]) await leadership.proclaim(value);
  assert.equal((await leaders.next()).value?.value, "2");
  stop.abort();
  assert.equal((await leaders.next()).done, true);
});

test("an aborted scan throws instead of yielding the rest of its page", async () => {
  const { store } = new SmallEtcd().connect();
  await writeBacklog(store);
  const scanned = abortedAtFirst((signal) => store.scan({}, { signal }));
  await assert.rejects(scanned, { code: "ContextCanceled" });
});

test("an aborted raw stream throws instead of yielding its backlog", async () => {
  const { store, client } = new SmallEtcd().connect();
  await writeBacklog(store);
  const stop = new AbortController();
  const stream = await createRawApi(client).watch({ signal: stop.signal });
  stream.send({ createRequest: { key: "a", startRevision: 1 } });
  const responses = stream[Symbol.asyncIterator]();
  await responses.next();
  stop.abort();
  await assert.rejects(responses.next(), { code: "ContextCanceled" });
});
