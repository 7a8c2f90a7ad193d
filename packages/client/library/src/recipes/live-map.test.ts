import assert from "node:assert/strict";
import { getEventListeners, getMaxListeners } from "node:events";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { rejection, SmallEtcd } from "../testing/small-etcd.ts";
import { LiveMap } from "./live-map.ts";

test("LiveMap.reaches() resolves for a write outside the range, and when the map is closed", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const map = await LiveMap.open(store, { prefix: "f/" });
  const reached = map.reaches((await store.put("elsewhere", "1")).revision);
  await etcd.time.advanceSettled(1_000);
  await reached;
  const waiting = map.reaches(1_000);
  await settled();
  map.close();
  await waiting;
  await map.reaches(1_000);
});

test("LiveMap.reaches() includes a write whose event an old server delivers late", async () => {
  const etcd = new SmallEtcd();
  etcd.version = "3.4.23";
  const { store } = etcd.connect();
  const map = await LiveMap.open(store, { prefix: "f/" });
  await settled();
  etcd.heldEvents = [];
  const reached = map.reaches((await store.put("f/a", "1")).revision);
  await etcd.time.advanceSettled(1_000);
  await reached;
  assert.equal(map.get("f/a")?.value, "1");
  for (const deliver of etcd.heldEvents) deliver();
  etcd.heldEvents = null;
  await store.put("f/b", "2");
  await settled();
  assert.deepEqual([map.get("f/a")?.value, map.get("f/b")?.value], ["1", "2"]);
  map.close();
});

test("LiveMap.reaches() resolves if the map is closed while it re-reads its range", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  etcd.onCall = (method) => {
    if (method !== "Watch") return;
    etcd.compact();
    etcd.silent.add("a:1");
  };
  const map = await LiveMap.open(store, { prefix: "f/" });
  const waiting = map.reaches(1_000);
  await settled();
  assert.deepEqual(etcd.calls, ["Range", "Watch"]);
  map.close();
  await waiting;
  await map[Symbol.asyncDispose]();
  assert.equal(map.failure, null);
});

test("LiveMap skips binary keys", async () => {
  const { store } = new SmallEtcd().connect();
  await store.put(Uint8Array.of(0xff, 1), "x");
  const map = await LiveMap.open(store, {});
  await store.put(Uint8Array.of(0xff, 2), "x");
  await store.delete(Uint8Array.of(0xff, 1));
  await map.reaches((await store.put("later", "1")).revision);
  assert.deepEqual([[...map].map(({ key }) => key), map.failure], [["later"], null]);
  map.close();
});

test("LiveMap skips the values that its codec rejects, whether or not they are UTF-8", async () => {
  const { store } = new SmallEtcd().connect();
  await store.bytes().put("f/binary", Uint8Array.of(0xff));
  await store.put("f/json", "1");
  await store.put("f/text", "é");
  const options = { onUnreadable: () => {} };
  const text = await LiveMap.open(store, { prefix: "f/" }, options);
  const json = await LiveMap.open(store.json(), { prefix: "f/" }, options);
  text.close();
  json.close();
  assert.deepEqual([...text.errors.keys()], ["f/binary"]);
  assert.deepEqual([...json.errors.keys()], ["f/binary", "f/text"]);
});

test("a closed LiveMap leaks no listener on the caller's signal", async () => {
  const { store } = new SmallEtcd().connect();
  const { signal } = new AbortController();
  const before = getEventListeners(signal, "abort").length;
  (await LiveMap.open(store, {}, { signal })).close();
  assert.equal(getEventListeners(signal, "abort").length, before);
});

test("LiveMap retries when the server is busy while it re-reads its range", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  let rejections = 0;
  etcd.onCall = (method) => {
    if (etcd.calls.length === 2) etcd.compact();
    if (etcd.calls.length < 3 || method !== "Range" || ++rejections > 3) return;
    throw rejection("TooManyRequests");
  };
  const map = await LiveMap.open(store, { prefix: "f/" });
  await etcd.time.advanceSettled(2_000);
  await store.put("f/a", "1");
  await settled();
  assert.deepEqual([rejections, map.failure, map.get("f/a")?.value], [4, null, "1"]);
  map.close();
});

test("readers of a LiveMap can share a signal without a warning", async () => {
  const { store } = new SmallEtcd().connect();
  const map = await LiveMap.open(store, {});
  const stop = new AbortController();
  const reading = map.changes({ signal: stop.signal }).next();
  assert.equal(getMaxListeners(stop.signal), Number.POSITIVE_INFINITY);
  stop.abort();
  await reading;
  map.close();
});

test("the entries of a LiveMap do not retain the responses that carried them", async () => {
  const { store } = new SmallEtcd().connect();
  await store.put("f/listed", "1");
  const map = await LiveMap.open(store, { prefix: "f/" });
  await map.reaches((await store.put("f/watched", "22")).revision);
  map.close();
  const sizes = [...map].flatMap(({ keyBytes, valueBytes }) => [
    keyBytes.buffer.byteLength,
    valueBytes.buffer.byteLength,
  ]);
  assert.deepEqual(sizes, [8, 1, 9, 2]);
});
