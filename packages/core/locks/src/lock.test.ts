import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8ToBytes } from "@kvorum/base";
import { settled } from "@kvorum/base/testing";
import { acquireLock, tryLock } from "./lock.ts";
import { waitForOwner, waitForRelease } from "./queue.ts";
import { MemoryStore, text } from "./testing/memory-store.ts";

const name = utf8ToBytes("jobs");

function setUp() {
  const store = new MemoryStore();
  /** The keys of the acquired locks, in order of acquisition. */
  const acquired: string[] = [];
  const lock = async (leaseId: bigint, signal?: AbortSignal) => {
    const result = await acquireLock(store.calls(signal), { name, leaseId });
    acquired.push(text(result.key));
    return result;
  };
  return { store, acquired, lock };
}

test("the key of a lock is named after its lease in unsigned hexadecimal", async () => {
  const { store, lock } = setUp();
  const { key, revision } = await lock(-2n);
  assert.equal(text(key), "jobs/fffffffffffffffe");
  assert.equal(store.get(text(key))?.lease, -2n);
  assert.equal(store.get(text(key))?.createRevision, revision);
});

test("waiters acquire the lock one at a time, in arrival order, with increasing revisions", async () => {
  const { store, acquired, lock } = setUp();
  const locks = Promise.all([lock(3n), lock(1n), lock(2n)]);
  await settled();
  assert.deepEqual(acquired, ["jobs/3"]);
  assert.deepEqual(store.watchedKeys, ["jobs/3", "jobs/1"], "each watches only its predecessor");
  store.delete("jobs/3");
  await settled();
  assert.deepEqual(acquired, ["jobs/3", "jobs/1"]);
  store.expireLease(1n);
  const revisions = (await locks).map(({ revision }) => revision);
  assert.deepEqual(revisions, [2, 3, 4]);
  assert.deepEqual(store.watchedKeys, []);
});

test("a retry with the same lease keeps its queue position", async () => {
  const { store, lock } = setUp();
  const first = await lock(1n);
  store.put("jobs/2", "", 2n);
  assert.equal((await lock(1n)).revision, first.revision);
  assert.deepEqual(store.keys, ["jobs/1", "jobs/2"]);
});

test("a canceled waiter withdraws its key, and its successor still waits for the holder", async () => {
  const { store, acquired, lock } = setUp();
  const controller = new AbortController();
  await lock(1n);
  const canceled = lock(2n, controller.signal);
  const successor = lock(3n);
  await settled();
  controller.abort();
  await assert.rejects(canceled, { name: "AbortError" });
  await settled();
  assert.deepEqual(store.keys, ["jobs/1", "jobs/3"]);
  assert.deepEqual(acquired, ["jobs/1"]);
  store.delete("jobs/1");
  assert.equal(text((await successor).key), "jobs/3");
});

test("a waiter whose lease expired fails with SessionExpired", async () => {
  const { store, lock } = setUp();
  await lock(1n);
  const waiting = lock(2n);
  await settled();
  store.expireLease(2n);
  store.delete("jobs/1");
  await assert.rejects(waiting, { code: "SessionExpired" });
});

test("a waiter neither claims nor withdraws a key that was recreated under its name", async () => {
  const { store, lock } = setUp();
  await lock(1n);
  const waiting = lock(2n);
  await settled();
  store.delete("jobs/2");
  store.put("jobs/2", "", 2n);
  store.delete("jobs/1");
  await assert.rejects(waiting, { code: "SessionExpired" });
  assert.deepEqual(store.keys, ["jobs/2"]);
});

test("foreign keys under the name neither block the lock nor hide its holder", async () => {
  const { store, acquired, lock } = setUp();
  store.put("jobs/0");
  store.put("jobs/config");
  store.put("jobs/nested/8", "", 8n);
  await lock(1n);
  for (let i = 0; i < 25; i++) store.put(`jobs/item-${i}`);
  const waiting = lock(2n);
  await settled();
  assert.deepEqual(acquired, ["jobs/1"]);
  store.delete("jobs/1");
  assert.equal(text((await waiting).key), "jobs/2");
});

test("a waiter acquires the lock if the release was compacted before it saw the event", async () => {
  const { store, lock } = setUp();
  await lock(1n);
  const waiting = lock(2n);
  await settled();
  store.delete("jobs/1");
  store.compact();
  assert.equal(text((await waiting).key), "jobs/2");
});

test("a waiter whose watch is canceled fails with LostWatcher and withdraws its key", async () => {
  const { store, lock } = setUp();
  await lock(1n);
  const waiting = lock(2n);
  await settled();
  store.cancelWatches();
  await assert.rejects(waiting, { code: "LostWatcher" });
  assert.deepEqual(store.keys, ["jobs/1"]);
});

test("tryLock takes a free lock, and leaves no key if the lock is held", async () => {
  const store = new MemoryStore();
  assert.equal(text((await tryLock(store.calls(), { name, leaseId: 1n }))?.key), "jobs/1");
  assert.equal(await tryLock(store.calls(), { name, leaseId: 2n }), null);
  assert.deepEqual(store.keys, ["jobs/1"]);
});

test("waitForOwner waits for the current holder only", async () => {
  const store = new MemoryStore();
  await waitForOwner(store.calls(), name);
  store.put("jobs/1", "", 1n);
  store.put("jobs/2", "", 2n);
  let isReleased = false;
  void waitForOwner(store.calls(), name).then(() => {
    isReleased = true;
  });
  await settled();
  assert.equal(isReleased, false);
  store.delete("jobs/1");
  await settled();
  assert.equal(isReleased, true);
});

for (const order of ["before", "after"]) {
  test(`a late withdrawal does not release the lock if its call was enqueued ${order} the retry`, async () => {
    const { store, lock } = setUp();
    await lock(1n);
    const early = order === "after" ? lock(2n) : null;
    await settled();
    const abort = new AbortController();
    const calls = store.calls(abort.signal);
    const late: Parameters<typeof calls.withdraw>[0][] = [];
    const canceled = acquireLock(
      { ...calls, withdraw: async (request) => void late.push(request) },
      { name, leaseId: 2n },
    );
    await settled();
    abort.abort();
    await assert.rejects(canceled);
    const retry = early ?? lock(2n);
    store.delete("jobs/1");
    assert.equal((await retry).revision, 3);
    await calls.withdraw(late[0]!);
    assert.deepEqual(store.keys, ["jobs/2"]);
  });
}

test("a call that is canceled while it is enqueued releases only a lock that it has created", async () => {
  const { store, lock } = setUp();
  const calls = { ...store.calls(), throwIfCanceled: () => AbortSignal.abort().throwIfAborted() };
  await assert.rejects(acquireLock(calls, { name, leaseId: 1n }));
  assert.deepEqual(store.keys, []);
  await lock(1n);
  await assert.rejects(acquireLock(calls, { name, leaseId: 1n }));
  assert.equal(store.get("jobs/1")?.version, 1);
});

for (const lease of [7587869753155678981n, -2n]) {
  test(`a holder whose key is the decimal lease ID ${lease} blocks, also among other keys`, async () => {
    for (const unrelatedCount of [0, 1, 1500]) {
      const { store, acquired, lock } = setUp();
      const addUnrelated = (name: string) => {
        for (let i = 0; i < unrelatedCount; i++) store.put(`jobs/${name}-${i}`);
      };
      addUnrelated("before");
      store.put(`jobs/${lease}`, "", lease);
      addUnrelated("after");
      assert.equal(await tryLock(store.calls(), { name, leaseId: 1n }), null);
      const waiting = lock(1n);
      await settled();
      assert.deepEqual(acquired, []);
      store.expireLease(lease);
      await waiting;
    }
  });
}

test("any leased key directly under the name is a holder, and a nested lock's key is not", async () => {
  const { store } = setUp();
  store.put("jobs/nested/7", "", 7n);
  store.put("jobs/notes");
  assert.ok(await tryLock(store.calls(), { name, leaseId: 1n }));
  store.expireLease(1n);
  store.put("jobs/3f2b8c1e-host-a", "", 8n);
  assert.equal(await tryLock(store.calls(), { name, leaseId: 1n }), null);
});

test("waitForRelease() resolves when the holder's key is deleted", async () => {
  const { store, lock } = setUp();
  let isReleased = false;
  const released = waitForRelease(store.calls(), await lock(1n)).then(() => (isReleased = true));
  store.put("jobs/1", "changed", 1n);
  await settled();
  assert.equal(isReleased, false);
  store.delete("jobs/1");
  await released;
});

test("a holder blocks even if its transaction also created unrelated keys", async () => {
  const { store } = setUp();
  for (const key of ["jobs/0/before", "jobs/7", "jobs/z/after"]) {
    store.revision = 1;
    store.put(key, "", 7n);
  }
  assert.equal(await tryLock(store.calls(), { name, leaseId: 1n }), null);
});

test("unrelated keys that are named like decimal lease IDs are not read one by one", async () => {
  const { store } = setUp();
  const addTimestamps = (from: bigint) => {
    for (let i = 0n; i < 500n; i++) store.put(`jobs/${from + i}`);
  };
  addTimestamps(1_700_000_000_000_000_000n);
  for (let i = 0; i < 500; i++) store.put(`jobs/${`${i}`.padStart(20, "0")}`);
  const calls = store.calls();
  let readsCount = 0;
  const range: typeof calls.range = (request) => {
    readsCount++;
    return calls.range(request);
  };
  assert.ok(await tryLock({ ...calls, range }, { name, leaseId: 1n }));
  assert.ok(readsCount < 10, `${readsCount} reads`);

  store.expireLease(1n);
  store.put("jobs/7587869753155678981", "", 7587869753155678981n);
  addTimestamps(1_800_000_000_000_000_000n);
  const txn: typeof calls.txn = (request) =>
    request.compare!.length > 1
      ? Promise.reject(new Error("too many operations"))
      : calls.txn(request);
  for (const each of [calls, { ...calls, txn }]) {
    assert.equal(await tryLock(each, { name, leaseId: 1n }), null);
  }
});

test("a holder among numbered keys blocks although a lagging member has not seen it", async () => {
  const { store } = setUp();
  const lagging = setUp().store.calls();
  store.put("jobs/1700000000000000000");
  store.put("jobs/7587869753155678981", "", 7587869753155678981n);
  store.put("jobs/1800000000000000000");
  const calls = store.calls();
  // A transaction without operations is serializable, so any member serves it from its own state.
  const txn: typeof calls.txn = (request) =>
    (request.success?.length || request.failure?.length ? calls : lagging).txn(request);
  assert.equal(await tryLock({ ...calls, txn }, { name, leaseId: 1n }), null);
});
