/**
 * Waiters must keep working even if the history that would have reported the change is compacted.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { SmallEtcd } from "../testing/small-etcd.ts";
import { Barrier } from "./barriers.ts";
import { Queue } from "./queue.ts";
import { Semaphore } from "./semaphore.ts";

/** Returns a store that compacts its history just before the first watch starts. */
function forgetful(): SmallEtcd {
  const etcd = new SmallEtcd();
  etcd.onCall = (method) => {
    if (method !== "Watch") return;
    etcd.onCall = () => {};
    etcd.compact();
  };
  return etcd;
}

const watches = (etcd: SmallEtcd): number => etcd.calls.filter((one) => one === "Watch").length;

test("a semaphore waiter survives a compaction", async () => {
  const etcd = forgetful();
  const semaphore = new Semaphore(etcd.connect().store, "slots", { permits: 1 });
  const first = await semaphore.acquire();
  const waiting = semaphore.acquire();
  await settled();
  assert.equal(watches(etcd), 2);
  await first.release();
  await (await waiting).release();
});

test("a barrier waiter survives a compaction", async () => {
  const etcd = forgetful();
  const barrier = new Barrier(etcd.connect().store, "gate");
  const held = await barrier.hold();
  const waiting = barrier.wait();
  await settled();
  assert.equal(watches(etcd), 2);
  await held.release();
  await waiting;
});

test("a worker waiting for items survives a compaction", async () => {
  const etcd = forgetful();
  const queue = new Queue(etcd.connect().store, "jobs");
  const items = queue.take();
  const next = items.next();
  await settled();
  assert.equal(watches(etcd), 2);
  await queue.push("a");
  assert.equal((await next).value?.value, "a");
  await items.return(undefined);
});
