import assert from "node:assert/strict";
import { getMaxListeners } from "node:events";
import { test } from "node:test";
import { collectGarbage, settled } from "@kvorum/base/testing";
import { CallFailure } from "@kvorum/transport";
import { LeaseLostError } from "../lease.ts";
import { CLEANUP_GRACE_MS } from "../limits.ts";
import type { Store } from "../store.ts";
import { SmallEtcd } from "../testing/small-etcd.ts";
import { Queue, type QueueItem } from "./queue.ts";

const unavailable = (): never => {
  throw new CallFailure({ status: 14, message: "unavailable", isSent: true });
};

const timeOut = (): never => {
  throw new CallFailure({ status: 4, message: "request timed out", isSent: true });
};

/** Starts a worker that finishes every item that it takes and records the values in `done`. */
function work(store: Store): { done: string[]; end: Promise<void>; stop: AbortController } {
  const done: string[] = [];
  const stop = new AbortController();
  const end = (async () => {
    for await (const item of new Queue(store, "q").take({ signal: stop.signal })) {
      if (await item.ack()) done.push(item.value);
    }
  })();
  return { done, end, stop };
}

test("Queue: a worker resumes after an outage", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect(null, { callTimeoutMs: 5_000 });
  const worker = work(store);
  await settled();
  etcd.onCall = unavailable;
  await etcd.time.advanceSettled(60_000);
  etcd.onCall = () => {};
  const push = new Queue(store, "q").push("later");
  await etcd.time.advanceSettled(10_000);
  await push;
  assert.deepEqual(worker.done, ["later"]);
  worker.stop.abort();
  await worker.end;
  assert.deepEqual(etcd.keys, []);
});

test("Queue: an item is not yielded if the lease expired as it was claimed", async (t) => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const queue = new Queue(store, "q");
  await queue.push("a");
  const nowMs = etcd.time.monotonicMs.bind(etcd.time);
  etcd.onResponse = () => {
    if (!etcd.keys.some((key) => key.startsWith("q/claims/"))) return;
    etcd.onResponse = () => {};
    // The process was suspended for longer than the TTL.
    t.mock.method(etcd.time, "monotonicMs", () => nowMs() + 60_000);
    for (const id of etcd.leases.keys()) etcd.endLease(id);
  };
  for await (const item of queue.take()) {
    assert.deepEqual([item.attempts, item.signal.aborted], [2, false]);
    break;
  }
});

test("Queue: a worker whose lease was revoked gets a new one", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const worker = work(store);
  await settled();
  for (const id of etcd.leases.keys()) etcd.endLease(id);
  await new Queue(store, "q").push("a");
  await etcd.time.advanceSettled(1_000);
  assert.deepEqual(worker.done, ["a"]);
  worker.stop.abort();
  await worker.end;
});

test("Queue: an item is processed even if the response to its claim is lost", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const worker = work(store);
  await settled();
  let failures = 0;
  etcd.onResponse = (method) => {
    if (method === "Txn" && etcd.keys.some((key) => key.includes("claims")) && failures++ === 0) {
      unavailable();
    }
  };
  await new Queue(store, "q").push("a");
  await etcd.time.advanceSettled(1_000);
  assert.deepEqual([worker.done, failures > 0], [["a"], true]);
  worker.stop.abort();
  await worker.end;
});

/** Stops a worker while its claim is in flight. */
async function stopWhileClaiming(etcd: SmallEtcd, queue: Queue, onClaimed = (): void => {}) {
  const stop = new AbortController();
  etcd.onResponse = () => {
    if (!etcd.keys.some((key) => key.startsWith("q/claims/"))) return;
    etcd.onResponse = () => {};
    stop.abort();
    onClaimed();
  };
  return await queue.take({ signal: stop.signal }).next();
}

test("Queue: a claim that is in flight when its worker stops does not count as an attempt", async () => {
  const etcd = new SmallEtcd();
  const queue = new Queue(etcd.connect().store, "q", { maxAttempts: 1 });
  await queue.push("a");
  for (let i = 0; i < 5; i++) assert.equal((await stopWhileClaiming(etcd, queue)).done, true);
  const items = queue.take();
  assert.equal((await items.next()).value?.attempts, 1);
  await items.return();
});

test("Queue: an undone claim keeps the item's earlier attempts and its last error", async () => {
  const etcd = new SmallEtcd();
  const queue = new Queue(etcd.connect().store, "q");
  await queue.push("a");
  for await (const item of queue.take()) {
    await item.nack({ error: "failed", delaySeconds: 0 });
    break;
  }
  await stopWhileClaiming(etcd, queue);
  const items = queue.take();
  const { value } = await items.next();
  assert.deepEqual([value?.attempts, value?.lastError], [2, "failed"]);
  await items.return();
});

test("Queue: a worker stops promptly if the cluster freezes during its claim", async () => {
  const etcd = new SmallEtcd();
  const queue = new Queue(etcd.connect().store, "q");
  await queue.push("a");
  let isDone = false;
  void stopWhileClaiming(etcd, queue, () => etcd.silent.add("a:1")).then(({ done }) => {
    isDone = done === true;
  });
  await settled();
  await etcd.time.advanceSettled(2 * CLEANUP_GRACE_MS + 100);
  assert.equal(isDone, true);
});

test("Queue: take() fails if the server is unavailable from the start", async () => {
  const etcd = new SmallEtcd();
  etcd.onCall = unavailable;
  const worker = work(etcd.connect().store);
  const failed = assert.rejects(worker.end, /unavailable/);
  await etcd.time.advanceSettled(3_000);
  await failed;
});

test("Queue: finish() can be retried if its response is lost", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const queue = new Queue(store, "q");
  await queue.push("a");
  for await (const item of queue.take()) {
    etcd.onResponse = timeOut;
    await assert.rejects(item.ack());
    etcd.onResponse = () => {};
    assert.deepEqual([await item.ack(), await queue.size()], [true, 0]);
    break;
  }
});

test("Queue: finish() returns false if another worker finished the item", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  await new Queue(store, "q").push("a");
  for await (const item of new Queue(store, "q").take()) {
    etcd.onCall = timeOut;
    await assert.rejects(item.ack());
    etcd.onCall = () => {};
    for (const id of etcd.leases.keys()) etcd.endLease(id);
    const next = work(store);
    await settled();
    assert.deepEqual(next.done, ["a"]);
    assert.equal(await item.ack(), false);
    next.stop.abort();
    await next.end;
    break;
  }
});

/** A worker with a TTL of 5 s that holds the items "a" and "b". */
async function holdTwo() {
  const etcd = new SmallEtcd();
  const queue = new Queue(etcd.connect().store, "q");
  for (const value of ["a", "b"]) await queue.push(value);
  const items = queue.take({ ttlSeconds: 5 });
  const next = async () => (await items.next()).value!;
  const claimsCount = () => etcd.keys.filter((key) => key.includes("claims/")).length;
  return { etcd, queue, items, next, claimsCount, a: await next(), b: await next() };
}

/** Makes a call with an aborted signal. SmallEtcd ignores signals, so the failure is injected. */
async function abort(
  etcd: SmallEtcd,
  item: QueueItem<string>,
  method: "ack" | "nack",
): Promise<void> {
  etcd.onCall = () => {
    throw new CallFailure({ status: 1, message: "canceled", isSent: false });
  };
  await assert.rejects(item[method]({ signal: AbortSignal.abort() }), {
    outcome: "did not happen",
  });
  etcd.onCall = () => {};
}

for (const method of ["ack", "nack"] as const) {
  test(`Queue: one TTL after an aborted ${method}(), only that claim is released`, async () => {
    const { etcd, items, next, claimsCount, a, b } = await holdTwo();
    await abort(etcd, a, method);
    await etcd.time.advanceSettled(4_900);
    assert.deepEqual([claimsCount(), a.signal.aborted], [2, false]);
    await etcd.time.advanceSettled(200);
    assert.deepEqual([claimsCount(), a.signal.aborted, b.signal.aborted], [1, true, false]);
    const again = await next();
    assert.deepEqual([again.value, again.attempts, again.signal.aborted], ["a", 2, false]);
    assert.deepEqual([await a.ack(), await again.ack(), await b.ack()], [false, true, true]);
    await items.return();
  });
}

test("Queue: an aborted call has no effect on an item that is settled before or after it", async () => {
  const { etcd, items, claimsCount, a, b } = await holdTwo();
  await abort(etcd, a, "ack");
  await etcd.time.advanceSettled(4_000);
  assert.deepEqual([await a.nack({ delaySeconds: 60 }), await b.ack()], ["retry", true]);
  await abort(etcd, b, "nack");
  await etcd.time.advanceSettled(20_000);
  assert.deepEqual([claimsCount(), a.signal.aborted, b.signal.aborted], [1, false, false]);
  await items.return();
});

test("Queue: the release after an aborted call is retried, and spares a later claim", async () => {
  const { etcd, items, next, claimsCount, a } = await holdTwo();
  await abort(etcd, a, "nack");
  etcd.onResponse = (method) => (method === "Txn" ? timeOut() : undefined);
  await etcd.time.advanceSettled(5_100);
  etcd.onResponse = () => {};
  assert.equal(claimsCount(), 1);
  const again = await next();
  await etcd.time.advanceSettled(20_000);
  assert.deepEqual([again.value, claimsCount(), await again.ack()], ["a", 2, true]);
  await items.return();
});

test("Queue: the listeners of an item's signal are notified when the worker's lease ends", async () => {
  const { items, a } = await holdTwo();
  let isNotified = false;
  a.signal.addEventListener("abort", () => (isNotified = true));
  await items.return();
  assert.ok(isNotified);
});

test("Queue: work that starts after ack() is notified when the worker's lease ends", async () => {
  const { items, a } = await holdTwo();
  await a.ack();
  let isNotified = false;
  a.signal.addEventListener("abort", () => (isNotified = true));
  await items.return();
  assert.ok(isNotified);
});

test("Queue: work that started before ack() is notified when the worker's lease ends", async () => {
  const { items, a, b } = await holdTwo();
  const { signal } = b;
  const notified: string[] = [];
  const removed = () => notified.push("removed");
  a.signal.addEventListener("abort", () => notified.push("before"));
  a.signal.addEventListener("abort", removed);
  await Promise.all([a.ack(), b.nack()]);
  a.signal.removeEventListener("abort", removed);
  signal.addEventListener("abort", () => notified.push("after"));
  await items.return();
  assert.deepEqual(notified.sort(), ["after", "before"]);
});

test("Queue: an item's signal accepts many listeners without a warning", async () => {
  const { items, a } = await holdTwo();
  assert.equal(getMaxListeners(a.signal), Number.POSITIVE_INFINITY);
  await items.return();
});

test("Queue: an item's signal notices a lease that expired during a process pause", async (t) => {
  const { etcd, items, a, b } = await holdTwo();
  const signals = [a.signal, b.signal];
  await b.ack();
  const resumedMs = etcd.time.monotonicMs() + 6_000;
  t.mock.method(etcd.time, "monotonicMs", () => resumedMs);
  assert.throws(() => signals[0]!.throwIfAborted(), LeaseLostError);
  assert.ok(signals[1]!.aborted);
  await items.return();
});

test("Queue: a settled item's signal notices that pause too", async (t) => {
  const { etcd, items, a } = await holdTwo();
  const { signal } = a;
  await a.ack();
  const resumedMs = etcd.time.monotonicMs() + 6_000;
  t.mock.method(etcd.time, "monotonicMs", () => resumedMs);
  assert.ok(signal.aborted);
  await items.return();
});

test("Queue: an item's signal is aborted if abort() reads `aborted`, as on Deno", async (t) => {
  // oxlint-disable-next-line typescript/unbound-method -- it is called with the original receiver
  const { abort } = AbortController.prototype;
  t.mock.method(AbortController.prototype, "abort", function (this: AbortController, why: unknown) {
    if (!this.signal.aborted) abort.call(this, why);
  });
  const { items, a, b } = await holdTwo();
  const signals = [a.signal, b.signal];
  await b.ack();
  await items.return();
  assert.deepEqual(
    signals.map(({ reason }) => String(reason)),
    signals.map(() => "Error: the lease was released"),
  );
});

test("Queue: the signal of a settled item does not keep the item in memory", async () => {
  const queue = new Queue(new SmallEtcd().connect().store, "q");
  for (const value of ["a", "b"]) await queue.push(value);
  const items = queue.take();
  const settleNext = async () => {
    const item = (await items.next()).value!;
    const { signal } = item;
    await item.ack();
    return { signal, value: new WeakRef(item.valueBytes) };
  };
  const first = await settleNext();
  await settleNext();
  await collectGarbage();
  assert.equal(first.value.deref(), undefined);
  await items.return();
  assert.ok(first.signal.aborted);
});

test("a claimed item does not retain the response that carried it", async () => {
  const queue = new Queue(new SmallEtcd().connect().store, "q");
  await queue.push("job");
  const items = queue.take();
  assert.equal((await items.next()).value?.valueBytes.buffer.byteLength, 3);
  await items.return();
});
