/** Followers of changes notice a store that was replaced, and holders notice a deleted key. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import {
  Barrier,
  CompactedError,
  Election,
  Etcd,
  LeaseLostError,
  LiveMap,
  LiveValue,
  Mutex,
  Queue,
  ReadWriteLock,
  Semaphore,
  Topic,
} from "@kvorum/library";
import { startEtcd } from "@kvorum/test-server";
import { ClientRelay } from "@kvorum/test-server/client-relay";

/** Two independent stores behind one address, and a client that `replace()` moves to the second. */
async function twoStores(context: TestContext) {
  const servers = await Promise.all([startEtcd(), startEtcd()]);
  const relay = new ClientRelay();
  const etcd = new Etcd({ endpoints: `127.0.0.1:${await relay.listen(0)}`, timeoutMs: 60_000 });
  const [oldPort, newPort] = servers.map(({ url }) => Number(new URL(url).port));
  relay.target = oldPort!;
  context.after(async () => {
    etcd.close();
    await Promise.all([relay.close(), ...servers.map((server) => server.stop())]);
  });
  const replace = () => {
    relay.target = null;
    relay.target = newPort!;
  };
  return { etcd, next: servers[1].client({ timeoutMs: 60_000 }), replace };
}

async function write(etcd: Etcd, key: string, value: string, times: number) {
  for (let count = 0; count < times; count++) await etcd.put(key, value);
}

for (const [relation, writesCount] of [
  ["a lower", 0],
  ["the same", 3],
  ["a higher", 9],
] as const) {
  test(`a LiveMap and a LiveValue reload from a store at ${relation} revision`, async (context) => {
    const { etcd, next, replace } = await twoStores(context);
    await etcd.put("flags/gone", "old");
    await write(etcd, "flags/beta", "old", 2);
    const map = await LiveMap.open(etcd, { prefix: "flags/" });
    const value = await LiveValue.open(etcd, "flags/beta");
    const values = value.changes();
    // Once both have seen a write, their watches are established.
    await map.reaches((await etcd.put("flags/beta", "older")).revision);
    assert.equal((await values.next()).value, "older");
    await next.put("flags/beta", "new");
    await write(next, "other", "", writesCount);
    const changes = map.changes();
    replace();
    const seen = [await changes.next(), await changes.next()].map(({ value: change }) => [
      change!.key,
      change!.entry?.value,
    ]);
    assert.deepEqual(seen, [
      ["flags/gone", undefined],
      ["flags/beta", "new"],
    ]);
    assert.equal((await values.next()).value, "new");
    await next.put("flags/beta", "newest");
    assert.equal((await values.next()).value, "newest");
  });
}

test("watches, subscribers, workers and observers notice that the revision went back", async (context) => {
  const { etcd, next, replace } = await twoStores(context);
  await write(etcd, "other", "", 20);
  const { revision: from } = await etcd.put("news", "old");
  const watch = etcd.watch("news", { from })[Symbol.asyncIterator]();
  const messages = new Topic(etcd, "news").subscribe({ from });
  await Promise.all([watch.next(), messages.next()]);
  const hold = { ttlSeconds: 600 };
  await new Election(etcd, "leader").campaign("old", hold);
  const leaders = new Election(etcd, "leader").observe();
  assert.equal((await leaders.next()).value!.value, "old");
  const gate = await new Barrier(etcd, "gate").hold(hold);
  const lifted = new Barrier(etcd, "gate").wait();
  const items = new Queue(etcd, "jobs").take(hold);
  await new Queue(etcd, "jobs").push("old");
  await (await items.next()).value!.ack();
  const item = items.next();
  await new Election(next, "leader").campaign("new", hold);
  await new Queue(next, "jobs").push("new");
  replace();
  const wentBack = (error: unknown) =>
    error instanceof CompactedError && /went back/.test(error.message);
  await assert.rejects(watch.next(), wentBack);
  await assert.rejects(messages.next(), wentBack);
  assert.equal((await leaders.next()).value!.value, "new");
  assert.equal((await item).value!.value, "new");
  await lifted;
  if (gate.isHeld) await once(gate.signal, "abort");
  await items.return();
});

test("a watch may still start at a future revision", async () => {
  await using server = await startEtcd();
  const etcd = server.client();
  const first = etcd.watch("k", { from: 4 })[Symbol.asyncIterator]().next();
  await server.members[0]!.stop();
  await server.members[0]!.start();
  await write(server.client(), "k", "v", 3);
  assert.equal((await first).value!.revision, 4);
});

test("every kind of holder is notified when its key is deleted, and frees its lease", async () => {
  await using server = await startEtcd();
  const etcd = server.client({ timeoutMs: 60_000, namespace: "app/" });
  const lease = await etcd.lease(600);
  const hold = { ttlSeconds: 600 };
  const kept = await new Mutex(etcd, "kept").acquire({ lease });
  const handles = await Promise.all([
    new Mutex(etcd, "mutex").acquire(hold),
    new Mutex(etcd, "shared").acquire({ lease }),
    new Election(etcd, "election").campaign("me", hold),
    new Semaphore(etcd, "semaphore", { permits: 1 }).acquire(hold),
    new ReadWriteLock(etcd, "lock").read(hold),
  ]);
  const successor = new Mutex(etcd, "shared").acquire({ lease });
  for (const { key } of handles) await etcd.delete(key);
  for (const handle of handles) {
    if (handle.isHeld) await once(handle.signal, "abort");
    assert.ok(handle.signal.reason instanceof LeaseLostError);
    assert.match(handle.signal.reason.message, /was deleted/);
    await handle.release();
  }
  assert.deepEqual(await etcd.leases(), [lease.id]);
  assert.ok(kept.isHeld && (await successor).isHeld);
});
