/** Every wait in a recipe can be canceled by a timeout or an abort signal. */

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { settled } from "@kvorum/base/testing";
import { ClientError, type ClientErrorCode } from "@kvorum/transport";
import type { WaitOptions } from "../options.ts";
import type { Store } from "../store.ts";
import { SmallEtcd } from "../testing/small-etcd.ts";
import { Barrier, Notice, Rendezvous } from "./barriers.ts";
import { Election } from "./election.ts";
import { LocalLockQueue } from "./local-lock-queue.ts";
import { Mutex } from "./mutex.ts";
import { ReadWriteLock } from "./read-write-lock.ts";
import { Semaphore } from "./semaphore.ts";

const endsWith =
  (code: ClientErrorCode) =>
  (error: unknown): boolean =>
    error instanceof ClientError && error.code === code;

/** For each recipe, sets up a wait that would block forever. */
const waits: Readonly<
  Record<string, (store: Store) => Promise<(options: WaitOptions) => Promise<unknown>>>
> = {
  Mutex: async (store) => {
    await new Mutex(store, "x").acquire();
    return (options) => new Mutex(store, "x").acquire(options);
  },
  "Mutex with one lease": async (store) => {
    const lease = await store.lease(60);
    await new Mutex(store, "x").acquire({ lease });
    return (options) => new Mutex(store, "x").acquire({ ...options, lease });
  },
  Semaphore: async (store) => {
    const semaphore = new Semaphore(store, "x", { permits: 1 });
    await semaphore.acquire();
    return (options) => semaphore.acquire(options);
  },
  ReadWriteLock: async (store) => {
    await new ReadWriteLock(store, "x").read();
    return (options) => new ReadWriteLock(store, "x").write(options);
  },
  Election: async (store) => {
    await new Election(store, "x").campaign("one");
    return (options) => new Election(store, "x").campaign("two", options);
  },
  Rendezvous: (store) =>
    Promise.resolve((options) => new Rendezvous(store, "x", { count: 2 }).enter(options)),
  Barrier: async (store) => {
    await new Barrier(store, "x").hold();
    return (options) => new Barrier(store, "x").wait(options);
  },
  Notice: (store) => Promise.resolve((options) => new Notice(store, "x").next(options)),
};

for (const [name, prepare] of Object.entries(waits)) {
  test(`${name}: the wait times out after timeoutMs`, async () => {
    const etcd = new SmallEtcd();
    const wait = await prepare(etcd.connect().store);
    const before = etcd.keys.length;
    let isDone = false;
    const given = assert
      .rejects(wait({ timeoutMs: 3_000 }), endsWith("ContextDeadlineExceeded"))
      .finally(() => {
        isDone = true;
      });
    await etcd.time.advanceSettled(2_000);
    assert.equal(isDone, false);
    await etcd.time.advanceSettled(2_000);
    await given;
    assert.equal(etcd.keys.length, before);
  });
}

/**
 * The recipes that reject with ContextCanceled when aborted. Applications use the error to
 * recognize their own cancellation, so each recipe's error must stay stable.
 */
const CANCELED_CALLS: ReadonlySet<string> = new Set(["Mutex", "Election"]);

for (const [name, prepare] of Object.entries(waits)) {
  const isCall = CANCELED_CALLS.has(name);
  test(`${name}: an abort signal rejects the wait with ${isCall ? "ContextCanceled" : "its reason"}`, async () => {
    const etcd = new SmallEtcd();
    const wait = await prepare(etcd.connect().store);
    const stop = new AbortController();
    const reason = new Error("enough");
    const given = assert.rejects(
      wait({ signal: stop.signal }),
      isCall ? endsWith("ContextCanceled") : reason,
    );
    await etcd.time.advanceSettled(1_000);
    stop.abort(reason);
    await given;
  });
}

/**
 * Counts a signal's listeners, plus the signals derived from it by AbortSignal.any(), which Node.js
 * keeps in a set.
 */
function leftAt(signal: AbortSignal): number {
  const known = Object.getOwnPropertySymbols(signal).map(
    (symbol) => Object(Reflect.get(signal, symbol)) as { readonly size?: number },
  );
  return known.reduce((sum, { size = 0 }) => sum + size, getEventListeners(signal, "abort").length);
}

for (const [name, prepare] of Object.entries(waits)) {
  test(`${name}: a finished wait leaks nothing on a long-lived signal`, async () => {
    const etcd = new SmallEtcd();
    const wait = await prepare(etcd.connect().store);
    const { signal } = new AbortController();
    const given = assert.rejects(wait({ signal, timeoutMs: 3_000 }));
    await etcd.time.advanceSettled(4_000);
    await given;
    await settled();
    assert.equal(leftAt(signal), 0);
  });
}

test("Mutex: a lease shared by many locks retains no state for released locks", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const lease = await store.lease(60);
  const turns = LocalLockQueue.of(lease, store.keySpace.key("x"));
  const lock = await new Mutex(store, "x").acquire({ lease });
  assert.equal(LocalLockQueue.of(lease, store.keySpace.key("x")), turns);
  await lock.release();
  assert.notEqual(LocalLockQueue.of(lease, store.keySpace.key("x")), turns);
});

for (const [name, prepare] of Object.entries(waits)) {
  test(`${name}: a waiter is rejected when the client is closed`, async () => {
    const { client, store } = new SmallEtcd().connect();
    const wait = await prepare(store);
    const end = assert.rejects(wait({}), endsWith("ClientClosed"));
    await settled();
    client.close();
    await end;
  });
}
