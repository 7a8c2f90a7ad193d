import assert from "node:assert/strict";
import { test } from "node:test";
import { CallFailure } from "@kvorum/transport";
import { SmallEtcd } from "../testing/small-etcd.ts";
import { Queue, type QueueItem } from "./queue.ts";

async function withNext(queue: Queue, work: (item: QueueItem<string>) => Promise<unknown>) {
  for await (const item of queue.take()) return void (await work(item));
}

test("a chosen ID adds nothing until its item is gone, and keeps the order", async () => {
  const etcd = new SmallEtcd();
  const queue = new Queue(etcd.connect().store, "q");
  await Promise.all(["first", "again"].map((value) => queue.push(value, { id: "z~/1" })));
  assert.equal(await queue.add("second", { id: "a" }), "a");
  await withNext(queue, async (item) => {
    assert.deepEqual([item.id, item.value], ["z~/1", "first"]);
    await queue.push("in progress", { id: "z~/1", priority: 1 });
    await item.ack();
  });
  await withNext(queue, (item) => item.nack({ retry: false }));
  await queue.push("dead", { id: "a" });
  assert.deepEqual(
    [await queue.size(), (await queue.deadLetters()).map(({ id }) => id)],
    [0, ["a"]],
  );
  assert.equal(await queue.retryDeadLetter("a"), true);
  await queue.push("requeued", { id: "a" });
  await withNext(queue, (item) => item.nack({ retry: false }));
  assert.equal(await queue.deleteDeadLetter("a"), true);
  assert.deepEqual(etcd.keys, []);
  await queue.push("new", { id: "z~/1" });
  assert.equal(await queue.size(), 1);
  await assert.rejects(queue.push("v", { id: "" }), TypeError);
});

test("an ID is free after a worker that does not know about IDs has finished its item", async () => {
  const { store } = new SmallEtcd().connect();
  const queue = new Queue(store, "q");
  await queue.push("old", { id: "a" });
  await store.delete((await store.getAll({ prefix: "q/items/" }))[0]!.key);
  await Promise.all(["new", "again"].map((value) => queue.push(value, { id: "a" })));
  assert.equal(await queue.size(), 1);
});

test("a push with an ID whose response is lost adds one item", async () => {
  const etcd = new SmallEtcd();
  const queue = new Queue(etcd.connect().store, "q");
  etcd.onResponse = (method) => {
    if (method !== "Txn") return;
    etcd.onResponse = () => {};
    throw new CallFailure({ status: 14, message: "unavailable", isSent: true });
  };
  const pushed = queue.push("v", { id: "a" });
  await etcd.time.advanceSettled(1000);
  await pushed;
  assert.equal(await queue.size(), 1);
});
