import assert from "node:assert/strict";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { rejection, SmallEtcd } from "../testing/small-etcd.ts";
import type { LockHandle } from "./holding.ts";
import { Mutex } from "./mutex.ts";

test("Mutex: callers that share a lease still exclude each other", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const lease = await store.lease(9);
  const first = await new Mutex(store, "x").acquire({ lease });
  let second: LockHandle | null = null;
  const waiting = new Mutex(store, "x").acquire({ lease }).then((held) => {
    second = held;
    return held;
  });
  await settled();
  assert.equal(second, null);
  assert.equal(await new Mutex(store, "x").tryAcquire({ lease }), null);
  assert.equal(first.isHeld, true);
  await first.release();
  const next = await waiting;
  assert.ok(next.token > first.token);
  await next.release();
  assert.deepEqual(etcd.keys, []);
  await lease.release();
});

test("Mutex: tryAcquire does not delete the key of a waiter with the same lease", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const mutex = new Mutex(store, "x");
  const stranger = await mutex.acquire();
  const lease = await store.lease(9);
  const waiting = mutex.acquire({ lease });
  await settled();
  assert.equal(await mutex.tryAcquire({ lease }), null);
  assert.equal(etcd.keys.length, 2);
  await stranger.release();
  assert.equal((await waiting).isHeld, true);
  await lease.release();
});

test("Mutex: a canceled waiter does not block the next waiter with the same lease", async () => {
  const { store } = new SmallEtcd().connect();
  const mutex = new Mutex(store, "x");
  const lease = await store.lease(9);
  const first = await mutex.acquire({ lease });
  const giveUp = new AbortController();
  const second = mutex.acquire({ lease, signal: giveUp.signal });
  const third = mutex.acquire({ lease });
  await settled();
  giveUp.abort(new Error("enough"));
  await assert.rejects(second, /enough/);
  await first.release();
  assert.equal((await third).isHeld, true);
  await lease.release();
  await assert.rejects(mutex.acquire({ lease }), /released/);
});

test("Mutex: the next caller with the same lease recovers from a failed release", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const mutex = new Mutex(store, "x");
  const lease = await store.lease(9);
  const first = await mutex.acquire({ lease });
  etcd.onCall = () => {
    throw rejection("NoLeader");
  };
  const failed = assert.rejects(first.release(), { code: "NoLeader" });
  await etcd.time.advanceSettled(3_000);
  await failed;
  etcd.onCall = () => {};
  const second = await mutex.acquire({ lease });
  assert.ok(second.token > first.token);
  await first.release();
  assert.equal(etcd.keys.length, 1);
  await second.release();
  assert.deepEqual(etcd.keys, []);
  await lease.release();
});

test("Mutex: the signal detects a lease that expired while the process was paused", async (t) => {
  const etcd = new SmallEtcd();
  const lock = await new Mutex(etcd.connect().store, "m").acquire({ ttlSeconds: 9 });
  assert.equal(lock.signal.aborted, false);
  t.mock.method(etcd.time, "monotonicMs", () => 9_000);
  assert.equal(lock.signal.aborted, true);
  assert.equal(lock.signal.reason.name, "LeaseLostError");
});

test("Mutex: after a pause, a saved signal reports the loss and new listeners are notified", async (t) => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const locks = [new Mutex(store, "m"), new Mutex(store, "n")].map((one) =>
    one.acquire({ ttlSeconds: 9 }),
  );
  const [kept, received] = await Promise.all(locks);
  const { signal } = kept!;
  t.mock.method(etcd.time, "monotonicMs", () => 9_000);
  let hearings = 0;
  received!.signal.addEventListener("abort", () => hearings++);
  assert.throws(() => signal.throwIfAborted(), { name: "LeaseLostError" });
  assert.equal(signal.aborted, true);
  await etcd.time.advanceSettled(9_000);
  assert.equal(hearings, 1);
});

test("Mutex.run() does not start the work with a lock that is already lost", async (t) => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const mutex = new (class extends Mutex {
    override async acquire(): Promise<LockHandle> {
      const lock = await super.acquire();
      // The event loop is blocked for longer than the TTL, so no timer has reported the loss.
      const laterMs = etcd.time.monotonicMs() + 60_000;
      t.mock.method(etcd.time, "monotonicMs", () => laterMs);
      return lock;
    }
  })(store, "x");
  await assert.rejects(
    mutex.run(() => assert.fail("the work has started")),
    { name: "LeaseLostError" },
  );
});
