import assert from "node:assert/strict";
import { test } from "node:test";
import { CallFailure } from "@kvorum/transport";
import { ConditionFailedError } from "../condition-failed.ts";
import { SmallEtcd } from "../testing/small-etcd.ts";
import { Mutex } from "./mutex.ts";
import { Queue, type QueueItem } from "./queue.ts";

async function withNext<Value>(
  queue: Queue<Value>,
  work: (item: QueueItem<Value>) => Promise<unknown>,
) {
  for await (const item of queue.take()) return void (await work(item));
}

/** Loses the response to the next transaction. */
function loseResponse(etcd: SmallEtcd): void {
  etcd.onResponse = (method) => {
    if (method !== "Txn") return;
    etcd.onResponse = () => {};
    throw new CallFailure({ status: 14, message: "unavailable", isSent: true });
  };
}

test("a push adds nothing and rejects once its lock is released, with or without an ID", async () => {
  const { store } = new SmallEtcd().connect();
  const queue = new Queue(store.namespace("app/"), "q");
  const lock = await new Mutex(store, "leader").acquire();
  await queue.push("held", { if: [lock.condition], id: "a" });
  await lock.release();
  for (const id of [{}, { id: "a" }, { id: "b" }])
    await assert.rejects(queue.push("late", { if: [lock.condition], ...id }), ConditionFailedError);
  assert.equal(await queue.size(), 1);
});

test("a push whose response is lost succeeds, although its condition is false by then", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const queue = new Queue(store, "q");
  loseResponse(etcd);
  const pushed = queue.push("v", { if: [{ key: "stop", exists: false }] });
  await etcd.time.advanceSettled(0);
  await store.put("stop", "");
  await etcd.time.advanceSettled(1000);
  await pushed;
  assert.equal(await queue.size(), 1);
});

test("an ack commits its operations once, in the store's namespace and codec", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const queue = new Queue(store.namespace("app/").json<object>(), "q");
  await queue.push({ job: 1 });
  await withNext(queue, async (item) => {
    loseResponse(etcd);
    const acked = item.ack({ do: [{ put: "done", value: { job: 1 } }] });
    await etcd.time.advanceSettled(1000);
    assert.equal(await acked, true);
  });
  const done = await store.entry("app/done");
  assert.deepEqual([done?.value, done?.version, await queue.size()], ['{"job":1}', 1, 0]);
});

test("an ack commits nothing after the worker has lost the item", async () => {
  const { store } = new SmallEtcd().connect();
  const queue = new Queue(store, "q");
  await queue.push("v");
  await withNext(queue, async (item) => {
    await store.delete((await store.getAll({ prefix: "q/claims/" }))[0]!.key);
    assert.equal(await item.ack({ do: [{ put: "done", value: "" }] }), false);
  });
  assert.deepEqual([await store.get("done"), await queue.size()], [null, 1]);
});
