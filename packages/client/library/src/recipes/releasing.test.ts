/** A held lock can be released even after a failed call, and is freed when its lease expires. */

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { CallFailure } from "@kvorum/transport";
import type { CallOptions } from "../options.ts";
import type { Store } from "../store.ts";
import { SmallEtcd } from "../testing/small-etcd.ts";
import { Rendezvous } from "./barriers.ts";
import { Election } from "./election.ts";
import type { HoldOptions } from "./holding.ts";
import { Mutex } from "./mutex.ts";
import { ReadWriteLock } from "./read-write-lock.ts";
import { Semaphore } from "./semaphore.ts";

type Release = (options?: CallOptions) => Promise<void>;

const recipes: Readonly<Record<string, (store: Store, options: HoldOptions) => Promise<Release>>> =
  {
    Mutex: async (store, options) => {
      const held = await new Mutex(store, "x").acquire(options);
      return () => held.release();
    },
    ReadWriteLock: async (store, options) => {
      const held = await new ReadWriteLock(store, "x").write(options);
      return () => held.release();
    },
    Semaphore: async (store, options) => {
      const held = await new Semaphore(store, "x", { permits: 1 }).acquire(options);
      return () => held.release();
    },
    Election: async (store, options) => {
      const held = await new Election(store, "x").campaign("me", options);
      return () => held.release();
    },
    Rendezvous: async (store, options) => {
      const held = await new Rendezvous(store, "x", { count: 1 }).enter(options);
      return () => held.leave();
    },
  };

const timeOut = (): never => {
  throw new CallFailure({ status: 4, message: "request timed out", isSent: true });
};

for (const [name, hold] of Object.entries(recipes)) {
  test(`${name}: a failed release can be retried`, async () => {
    const etcd = new SmallEtcd();
    const { store } = etcd.connect();
    const release = await hold(store, {});
    etcd.onCall = timeOut;
    await assert.rejects(release());
    await assert.rejects(release());
    etcd.onCall = () => {};
    await release();
    assert.deepEqual([etcd.keys, etcd.leases.size], [[], 0]);
  });

  test(`${name}: after a failed release, the lease is revoked and not renewed`, async () => {
    const etcd = new SmallEtcd();
    const release = await hold(etcd.connect().store, { ttlSeconds: 9 });
    etcd.onCall = timeOut;
    await assert.rejects(release());
    etcd.onCall = () => {};
    etcd.calls.length = 0;
    await etcd.time.advanceSettled(60_000);
    assert.deepEqual([etcd.calls, etcd.leases.size], [["LeaseRevoke"], 0]);
  });

  test(`${name}: a failed release is retried for as long as the caller's lease lives`, async () => {
    const etcd = new SmallEtcd();
    const { store } = etcd.connect();
    const lease = await store.lease(600);
    const release = await hold(store, { lease });
    etcd.onCall = timeOut;
    await assert.rejects(release());
    await etcd.time.advanceSettled(60_000);
    etcd.onCall = () => {};
    await etcd.time.advanceSettled(2_000);
    assert.deepEqual([etcd.keys.filter((key) => key !== "x/complete"), lease.isAlive], [[], true]);
  });

  test(`${name}: retrying a release does not revoke a caller-supplied lease`, async () => {
    const etcd = new SmallEtcd();
    const { store } = etcd.connect();
    const lease = await store.lease(9);
    const release = await hold(store, { lease });
    etcd.onCall = timeOut;
    await assert.rejects(release());
    etcd.onCall = () => {};
    await release();
    assert.deepEqual([etcd.keys, lease.isAlive], [[], true]);
    await lease.release();
  });
}

const waits: Readonly<Record<string, (store: Store, options: HoldOptions) => Promise<unknown>>> = {
  Mutex: (store, options) => new Mutex(store, "x").acquire(options),
  ReadWriteLock: (store, options) => new ReadWriteLock(store, "x").write(options),
  Semaphore: (store, options) => new Semaphore(store, "x", { permits: 1 }).acquire(options),
  Election: (store, options) => new Election(store, "x").campaign("me", options),
  Rendezvous: (store, options) => new Rendezvous(store, "x", { count: 2 }).enter(options),
};

for (const [name, wait] of Object.entries(waits)) {
  test(`${name}: a canceled waiter leaves no key, even with a caller-supplied lease`, async () => {
    const etcd = new SmallEtcd();
    const { store } = etcd.connect();
    if (name !== "Rendezvous") await recipes[name]!(store, {});
    const lease = await store.lease(9);
    const giveUp = new AbortController();
    const waiting = wait(store, { lease, signal: giveUp.signal });
    await settled();
    const keys = etcd.keys.length;
    giveUp.abort(new Error("enough"));
    await assert.rejects(waiting);
    assert.equal(etcd.keys.length, keys - 1);
    await lease.release();
  });
}

for (const [name, wait] of Object.entries(waits)) {
  test(`${name}: a canceled waiter does not wait for an unresponsive server`, async () => {
    const etcd = new SmallEtcd();
    const { store } = etcd.connect();
    if (name !== "Rendezvous") await recipes[name]!(store, { lease: await store.lease(9) });
    const giveUp = new AbortController();
    const waiting = wait(store, { signal: giveUp.signal });
    await settled();
    etcd.silent.add("a:1");
    giveUp.abort();
    const rejected = assert.rejects(waiting);
    await etcd.time.advanceSettled(500);
    await rejected;
  });
}

test("a release leaks no listener on a caller-supplied lease", async () => {
  const { store } = new SmallEtcd().connect();
  const lease = await store.lease(9);
  const before = getEventListeners(lease.signal, "abort").length;
  for (const hold of Object.values(recipes)) await (await hold(store, { lease }))();
  assert.equal(getEventListeners(lease.signal, "abort").length, before);
  await lease.release();
});

test("Semaphore: the waiter key is deleted if its put fails after being applied", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const lease = await store.lease(9);
  etcd.onResponse = (method) => {
    if (method === "Txn") timeOut();
  };
  await assert.rejects(new Semaphore(store, "x", { permits: 1 }).acquire({ lease }));
  assert.deepEqual(etcd.keys, []);
  await lease.release();
});

test("Mutex: run() reports the callback's error even if the release also fails", async () => {
  const etcd = new SmallEtcd();
  const run = new Mutex(etcd.connect().store, "x").run(() => {
    etcd.onCall = timeOut;
    return Promise.reject(new Error("the work"));
  });
  await assert.rejects(run, /the work/);
});

test("Election: the cleanup of a canceled campaign does not delete the next one's key", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const election = new Election(store, "x");
  const other = await election.campaign("other");
  const lease = await store.lease(600);
  const cancel = new AbortController();
  const canceled = assert.rejects(election.campaign("me", { lease, signal: cancel.signal }));
  await etcd.time.advanceSettled(10);
  cancel.abort();
  const next = election.campaign("me", { lease });
  await canceled;
  await other.release();
  const { condition } = await next;
  assert.ok((await store.transaction({ if: [condition] })).succeeded);
});
