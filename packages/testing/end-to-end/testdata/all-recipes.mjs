// Runs each recipe of kvorum-client against ENDPOINT, under the prefix VALUE, and prints VALUE. The
// process must then exit by itself. Locks, elections and queues also lose a lease.

import assert from "node:assert/strict";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import * as kvorum from "kvorum-client";

const client = new kvorum.Etcd({ endpoints: process.env.ENDPOINT, timeoutMs: 60_000 });
const etcd = client.namespace(`${process.env.VALUE}/`);

async function until(condition) {
  while (!(await condition())) await sleep(10);
}

/** Revokes the lease of the first key under `prefix`, and waits for `signal` to report the loss. */
async function loseLease(prefix, signal) {
  const aborted = new Promise((resolve) => signal.addEventListener("abort", resolve));
  const [{ lease }] = await etcd.getAll({ prefix });
  await etcd.revoke(lease);
  await aborted;
  assert.ok(signal.aborted && signal.reason instanceof kvorum.LeaseLostError);
}

const recipes = {
  async Mutex(mutex) {
    await mutex.run((lock) => loseLease("Mutex/", lock.signal), { ttlSeconds: 5 });
    assert.equal(await mutex.run(({ isHeld }) => isHeld), true);
  },
  async ReadWriteLock(lock) {
    const readers = await Promise.all([lock.read(), lock.read()]);
    const writer = lock.write();
    await Promise.all(readers.map((reader) => reader.release()));
    await (await writer).release();
  },
  async Semaphore(semaphore) {
    const permits = await Promise.all([semaphore.acquire(), semaphore.acquire()]);
    await Promise.all(permits.map((permit) => permit.release()));
  },
  async Election(election) {
    const stop = new AbortController();
    let terms = 0;
    const lead = ({ signal }) => (++terms === 1 ? loseLease("Election/", signal) : stop.abort());
    await election.run("me", lead, { signal: stop.signal, ttlSeconds: 5 });
    assert.deepEqual([terms, await election.leader()], [2, null]);
  },
  async Queue(queue) {
    await queue.push("job");
    let signal;
    for await (const item of queue.take({ ttlSeconds: 5 })) {
      signal = item.signal;
      if (item.attempts === 1) await loseLease("Queue/claims/", signal);
      else if (await item.ack()) break;
    }
    assert.deepEqual([signal.aborted, await queue.size()], [true, 0]);
  },
  async Barrier(barrier) {
    const held = await barrier.hold();
    await Promise.all([barrier.wait(), held.release()]);
  },
  async Rendezvous(meeting) {
    const all = await Promise.all([meeting.enter(), meeting.enter()]);
    await Promise.all(all.map((one) => one.leave()));
  },
  async Notice(notice) {
    let received = null;
    notice.next().then((value) => (received = value));
    await until(() => notice.give("go").then(() => received === "go"));
  },
  async Counter(counter) {
    await Promise.all([counter.add(1), counter.add(2)]);
    assert.equal(await counter.value(), 3);
  },
  async Topic(topic) {
    const messages = topic.subscribe({ from: await topic.publish("one") });
    assert.equal((await messages.next()).value.message, "one");
    await messages.return();
  },
  async Schedule(schedule) {
    const stop = new AbortController();
    await schedule.run(() => stop.abort(), { signal: stop.signal });
  },
};
const classes = { ...kvorum };
const options = { Semaphore: { permits: 2 }, Rendezvous: { count: 2 }, Schedule: { everyMs: 50 } };

async function liveCopies() {
  const map = await kvorum.LiveMap.open(etcd, { prefix: "live/" });
  const value = await kvorum.LiveValue.open(etcd, "live/a");
  await etcd.put("live/a", "1");
  await until(() => map.get("live/a")?.value === "1" && value.current === "1");
  map.close();
  value.close();
}

async function serviceRegistry() {
  const registry = new kvorum.ServiceRegistry(etcd);
  const registration = await registry.register("api", { address: "127.0.0.1:80" });
  assert.equal((await registry.instances("api")).length, 1);
  await registration.close();
}

async function largeIntegers() {
  const json = etcd.json({ bigint: true });
  await etcd.put("ids", "[9007199254740993,9007199254740992]");
  await json.update("ids", (ids) => ids.reverse());
  assert.equal(await etcd.get("ids"), "[9007199254740992,9007199254740993]");
}

await Promise.all([
  ...Object.entries(recipes).map(([name, use]) =>
    use(new classes[name](etcd, name, options[name])),
  ),
  liveCopies(),
  serviceRegistry(),
  largeIntegers(),
]);
client.close();
console.log(process.env.VALUE);
