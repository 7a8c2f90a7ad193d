import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { settled, testSeeds } from "@kvorum/base/testing";
import { SmallEtcd } from "../testing/small-etcd.ts";
import type { LockHandle } from "./holding.ts";
import { ReadWriteLock } from "./read-write-lock.ts";
import { Semaphore } from "./semaphore.ts";

const countOf = (etcd: SmallEtcd, method: string) => etcd.calls.filter((m) => m === method).length;

test("the waiters of one client share a watch, and make a constant number of reads each", async () => {
  const etcd = new SmallEtcd();
  const semaphore = new Semaphore(etcd.connect().store, "slots", { permits: 2 });
  const waiters = Array.from({ length: 40 }, () => semaphore.acquire());
  await settled();
  for (const waiter of waiters) await (await waiter).release();
  assert.equal(countOf(etcd, "Watch"), 1);
  assert.ok(countOf(etcd, "Range") < 2 * waiters.length);
});

test("a waiter whose key is deleted fails, even if the watch has not reported that yet", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const semaphore = new Semaphore(store, "slots", { permits: 1 });
  const first = await semaphore.acquire();
  const failed = assert.rejects(semaphore.acquire(), /key was deleted/);
  await settled();
  const held = (etcd.heldEvents = [] as (() => void)[]);
  await first.release();
  await store.deleteAll({ prefix: "slots/" });
  held[0]!();
  await failed;
});

test("a rejected watch fails all waiters that share it, but not later ones", async () => {
  const etcd = new SmallEtcd();
  const semaphore = new Semaphore(etcd.connect().store, "slots", { permits: 1 });
  const first = await semaphore.acquire();
  etcd.watchRejection = "etcdserver: permission denied";
  await Promise.all([1, 2].map(() => assert.rejects(semaphore.acquire(), /permission denied/)));
  etcd.watchRejection = null;
  const later = semaphore.acquire();
  await settled();
  await first.release();
  await later;
});

interface ModelWaiter {
  /** Null for a key that a restore has brought back after its waiter left. */
  readonly abort: AbortController | null;
  handle?: LockHandle;
  hasFailed?: true;
  wasAllowed?: boolean;
}

for (const seed of testSeeds("1-6")) {
  test(`waiters proceed exactly when a read of the queue allows it (seed ${seed})`, async () => {
    const random = new SeededRandom(seed);
    const etcd = new SmallEtcd();
    const stores = [etcd.connect().store, etcd.connect().store];
    const isSemaphore = seed % 2 === 0;
    let queue: ModelWaiter[] = [];
    let backup = { restore: etcd.backUp(), queue: [...queue] };
    /** Lets the clients reconnect, and checks that only the blocked waiters that are lost fail. */
    const reconnect = async (remaining: ModelWaiter[]): Promise<void> => {
      await settled();
      etcd.time.advance(1000);
      await settled();
      for (const waiter of queue) {
        const isLost = !remaining.includes(waiter) && waiter.handle === undefined;
        assert.equal(waiter.hasFailed === true, isLost && waiter.abort !== null);
      }
      queue = remaining;
    };
    const read = () => stores[0]!.getAll({ prefix: "n/" }, { sort: { by: "createRevision" } });
    etcd.onCall = (method) => method === "Watch" && random.chance(1, 4) && etcd.compact();
    for (let step = 0; step < 160; step++) {
      const action = random.below(40);
      if (action < 4) backup = { restore: etcd.backUp(), queue: [...queue] };
      else if (action < 6) {
        backup.restore();
        await reconnect(backup.queue.map((one) => (queue.includes(one) ? one : { abort: null })));
      } else if (action === 6) {
        etcd.watchRejection = "etcdserver: permission denied";
        etcd.interruptWatches();
        await reconnect(queue.filter(({ abort, handle }) => abort === null || handle));
        etcd.watchRejection = null;
      } else if (queue.length === 0 || random.chance(6, 10)) {
        const [store, abort] = [random.pick(stores), new AbortController()];
        const options = { signal: abort.signal };
        const waiter: ModelWaiter = { abort };
        queue.push(waiter);
        const acquired = isSemaphore
          ? new Semaphore(store, "n", { permits: 3 }).acquire(options)
          : new ReadWriteLock(store, "n")[random.chance(2, 3) ? "read" : "write"](options);
        acquired.then(
          (handle) => (waiter.handle = handle),
          () => (waiter.hasFailed = true),
        );
      } else {
        const at = random.below(random.chance(1, 2) ? 1 : queue.length);
        const waiter = queue.splice(at, 1)[0]!;
        if (waiter.handle !== undefined) await waiter.handle.release();
        else if (waiter.abort !== null && random.chance(1, 2)) waiter.abort.abort();
        else await stores[0]!.delete((await read())[at]!.key);
        await settled();
        assert.ok(waiter.abort === null || waiter.handle !== undefined || waiter.hasFailed);
      }
      await settled();
      const kinds = (await read()).map(({ value }) => value);
      assert.equal(kinds.length, queue.length);
      for (const [i, waiter] of queue.entries()) {
        waiter.wasAllowed ||= isSemaphore
          ? i < 3
          : i === 0 || kinds.slice(0, i + 1).every((kind) => kind === "read");
        assert.equal(waiter.handle !== undefined, waiter.wasAllowed && waiter.abort !== null);
      }
    }
  });
}
