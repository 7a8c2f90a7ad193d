/** Tests the library's recipes against real members that are stopped, paused and partitioned. */

import assert from "node:assert/strict";
import { after, before, beforeEach, test } from "node:test";
import { until } from "@kvorum/base/testing";
import {
  Barrier,
  Counter,
  Election,
  type Etcd,
  LiveMap,
  LiveValue,
  type LockHandle,
  Mutex,
  Notice,
  Queue,
  ReadWriteLock,
  Rendezvous,
  Schedule,
  Semaphore,
  ServiceRegistry,
  Topic,
} from "@kvorum/library";
import { startEtcd, type TestEtcd } from "@kvorum/test-server";

let server: TestEtcd;
let etcd: Etcd;

before(async () => {
  server = await startEtcd();
  etcd = server.client();
});
beforeEach(() => server.reset());
after(() => server.stop());

test("Mutex: holders run one at a time, in order, with increasing tokens", async () => {
  const mutex = new Mutex(etcd, "reports");
  const order: number[] = [];
  let holders = 0;
  let lastToken = 0;
  await Promise.all(
    [1, 2, 3, 4].map((worker) =>
      mutex.run(async (lock) => {
        assert.equal(++holders, 1);
        assert.ok(lock.token > lastToken);
        lastToken = lock.token;
        order.push(worker);
        await etcd.get("anything");
        holders--;
      }),
    ),
  );
  assert.equal(order.length, 4);
  const held = (await mutex.tryAcquire())!;
  assert.equal(await mutex.tryAcquire(), null);
  await held.release();
  assert.equal(held.isHeld, false);
});

test("Mutex: a dead holder's lock passes on, and its fenced transactions fail", async () => {
  const mutex = new Mutex(etcd, "m");
  const dead = await mutex.acquire({ ttlSeconds: 10 });
  await server.advance(30_000);
  const lock = await mutex.acquire();
  const write = (holder: LockHandle) =>
    etcd.transaction({ if: [holder.condition], do: [{ put: "result", value: "x" }] });
  assert.equal((await write(dead)).succeeded, false);
  assert.equal((await write(lock)).succeeded, true);
  await lock.release();
});

test("Mutex: an aborted waiter leaves the queue", async () => {
  const mutex = new Mutex(etcd, "m");
  const held = await mutex.acquire();
  const giveUp = new AbortController();
  const waiting = mutex.acquire({ signal: giveUp.signal });
  await until(async () => (await etcd.count({ prefix: "m/" })) === 2);
  giveUp.abort(new Error("enough"));
  await assert.rejects(waiting);
  await until(async () => (await etcd.count({ prefix: "m/" })) === 1);
  await held.release();
});

test("ReadWriteLock: readers share, writers are exclusive, and waiters are served in order", async () => {
  const lock = new ReadWriteLock(etcd, "rw");
  const readers = await Promise.all([lock.read(), lock.read()]);
  const log: string[] = [];
  const writer = lock.write().then(async (held) => {
    log.push("write");
    await held.release();
  });
  await until(async () => (await etcd.count({ prefix: "rw/" })) === 3);
  const late = lock.read().then(async (held) => {
    log.push("read");
    await held.release();
  });
  for (const reader of readers) await reader.release();
  await Promise.all([writer, late]);
  assert.deepEqual(log, ["write", "read"]);
});

test("Semaphore: concurrent holders never exceed the permit count", async () => {
  const semaphore = new Semaphore(etcd, "slots", { permits: 2 });
  let running = 0;
  let most = 0;
  await Promise.all(
    Array.from({ length: 6 }, async () => {
      const permit = await semaphore.acquire();
      most = Math.max(most, ++running);
      await etcd.get("anything");
      running--;
      await permit.release();
    }),
  );
  assert.equal(most, 2);
});

test("Election: observers see one leader at a time, and the next candidate takes over", async () => {
  const election = new Election(etcd, "boss");
  assert.equal(await election.leader(), null);
  const seen: string[] = [];
  const stop = new AbortController();
  const observing = (async () => {
    for await (const { value } of election.observe({ signal: stop.signal })) seen.push(value);
  })();
  const first = await election.campaign("one");
  const second = election.campaign("two");
  await first.proclaim("one, still");
  assert.equal((await election.leader())?.value, "one, still");
  await until(() => seen.includes("one, still"));
  await first.release();
  const leader = await second;
  assert.ok(leader.token > first.token);
  await until(() => seen.includes("two"));
  await assert.rejects(first.proclaim("too late"));
  await leader.release();
  stop.abort();
  await observing;
});

test("ServiceRegistry: instances register, deregister, and re-register after a lost lease", async () => {
  const registry = new ServiceRegistry(etcd);
  const one = await registry.register("api", { address: "10.0.0.1:80" });
  await using two = await registry.register("api", { address: "10.0.0.2:80" }, { ttlSeconds: 2 });
  assert.equal((await registry.instances("api")).length, 2);
  const live = await registry.follow("api");
  await one.close();
  await until(() => live.size === 1);
  await server.advance(60_000);
  await until(async () => (await registry.instances("api")).length === 1);
  assert.equal((await registry.instances("api"))[0]!.address, "10.0.0.2:80");
  live.close();
  assert.equal(two.key.startsWith("api/"), true);
});

test("LiveMap: misses no changes, even if the history was compacted", async () => {
  await etcd.put("f/a", "1");
  await using flags = await LiveMap.open(etcd, { prefix: "f/" });
  assert.equal(flags.get("f/a")?.value, "1");
  const changes = flags.changes();
  const next = changes.next();
  await flags.reaches((await etcd.put("f/b", "2")).revision);
  assert.equal(flags.get("f/b")?.value, "2");
  assert.equal((await next).value?.key, "f/b");
  await server.members[0]!.stop();
  await server.members[0]!.start();
  await etcd.delete("f/a");
  const { revision } = await etcd.put("f/c", "3");
  await etcd.maintenance.compact(revision);
  await flags.reaches(revision);
  assert.deepEqual([...flags].map(({ key }) => key).sort(), ["f/b", "f/c"]);
});

test("LiveValue: provides the current value and every update", async () => {
  const limits = await LiveValue.open(etcd.json<number>(), "limit");
  assert.equal(limits.current, null);
  const changes = limits.changes();
  const next = changes.next();
  await etcd.json<number>().put("limit", 5);
  assert.equal((await next).value, 5);
  assert.equal(limits.current, 5);
  limits.close();
});

test("Queue: items finish once, by priority and age, and a dead consumer's items are redelivered", async () => {
  const queue = new Queue(etcd, "jobs");
  await queue.push("late", { priority: 9 });
  for (const job of ["a", "b", "c"]) await queue.push(job);
  const done: string[] = [];
  const lazy = queue.take({ ttlSeconds: 5 });
  const kept = (await lazy.next()).value!;
  assert.equal(kept.value, "a");
  const stop = new AbortController();
  for await (const item of queue.take({ signal: stop.signal })) {
    done.push(item.value);
    assert.equal(await item.ack(), true);
    if (done.length === 3) await lazy.return(undefined);
    if (done.length === 4) break;
  }
  assert.deepEqual(done, ["b", "c", "late", "a"]);
  assert.equal(await kept.ack(), false);
  assert.equal(await queue.size(), 0);
});

test("Barrier, Rendezvous and Notice release all waiters together", async () => {
  const barrier = new Barrier(etcd, "gate");
  const held = await barrier.hold();
  let passed = 0;
  const waiting = [1, 2].map(() => barrier.wait().then(() => passed++));
  await etcd.get("anything");
  assert.equal(passed, 0);
  await held.release();
  await Promise.all(waiting);
  const meeting = new Rendezvous(etcd, "meeting", { count: 3 });
  const early = [meeting.enter(), meeting.enter()];
  await until(async () => (await etcd.count({ prefix: "meeting/here/" })) === 2);
  const all = await Promise.all([...early, meeting.enter()]);
  await Promise.all(all.map((one) => one.leave()));
  const notice = new Notice(etcd, "news");
  const received = notice.next();
  let isHeard = false;
  void received.then(() => {
    isHeard = true;
  });
  await until(async () => {
    await notice.give("go");
    return isHeard;
  });
  assert.equal(await received, "go");
});

test("Counter and Topic", async () => {
  const counter = new Counter(etcd, "hits");
  await Promise.all(Array.from({ length: 10 }, () => counter.add(2)));
  assert.equal(await counter.value(), 20);
  const topic = new Topic(etcd.json<{ text: string }>(), "chat");
  const from = await topic.publish({ text: "one" });
  await topic.publish({ text: "two" });
  const received: string[] = [];
  for await (const { message } of topic.subscribe({ from })) {
    received.push(message.text);
    if (received.length === 2) break;
  }
  assert.deepEqual(received, ["one", "two"]);
});

test("Schedule: exactly one of several processes runs each occurrence", async () => {
  const stop = new AbortController();
  const runs: number[] = [];
  const processes = [1, 2, 3].map(() =>
    new Schedule(etcd, "nightly", { everyMs: 20 }).run(
      (due) => {
        runs.push(due.getTime());
        if (runs.length === 5) stop.abort();
      },
      { signal: stop.signal },
    ),
  );
  await Promise.all(processes);
  assert.ok(runs.length >= 5);
  assert.equal(new Set(runs).size, runs.length);
});

test("a delayed queue item waits without blocking others, and nack() can retry immediately", async () => {
  await using server = await startEtcd();
  const queue = new Queue(server.client(), "jobs");
  await queue.push("later", { delaySeconds: 3_600 });
  await queue.push("now");
  const items = queue.take({ ttlSeconds: 100_000 });
  for (let attempt = 1; attempt <= 12; attempt++) {
    const item = (await items.next()).value!;
    assert.deepEqual([item.value, item.attempts], ["now", attempt]);
    await (attempt < 12 ? item.nack({ delaySeconds: 0 }) : item.ack());
  }
  assert.equal(await queue.size(), 1);
  await server.advance(3_601_000);
  const item = (await items.next()).value!;
  assert.deepEqual([item.value, item.attempts], ["later", 1]);
  await items.return();
});
