/**
 * Runs the recipes while members are stopped, paused and partitioned, then checks the recorded
 * history: no lock had two holders, no queue item or counter increment was lost, and no event was
 * skipped. Set KVORUM_SEEDS to reproduce a run, and KVORUM_SIMULATED_MINUTES to run longer.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { testSeed } from "@kvorum/base/testing";
import {
  ClientError,
  Counter,
  Election,
  type Etcd,
  LeaseLostError,
  type LockHandle,
  Mutex,
  Queue,
} from "@kvorum/library";
import { startEtcd, type TestEtcd } from "@kvorum/test-server";

const seed = testSeed(Date.now() % 1_000_000);
const minutes = Number(process.env["KVORUM_SIMULATED_MINUTES"] ?? 3);

test(`recipes under faults, seed ${seed}, ${minutes} simulated minutes`, async (t) => {
  await using server = await startEtcd({ members: 3 });
  const random = new SeededRandom(seed);
  const stop = new AbortController();
  const { signal } = stop;
  const etcd = server.client({ timeoutMs: 2_000 });
  /** A client with a long timeout, for calls that must succeed even on a busy host. */
  const judge = server.client({ timeoutMs: 60_000 });
  const start = (await judge.list({}, { limit: 1 })).revision + 1;

  const pushed = new Set<string>();
  const finished: string[] = [];
  /** Items whose `finish()` response was lost. */
  const perhapsFinished = new Set<string>();
  const sums = { certain: 0, possible: 0 };
  const seen: string[] = [];

  const holders = ["ann", "bob", "cid"].flatMap((name) => [
    repeat(signal, async () => {
      const lock = await new Mutex(etcd, "lock").acquire({ signal, ttlSeconds: 5 });
      await signWhileHeld(etcd, "log/lock", name, lock);
    }),
    repeat(signal, async () => {
      const election = new Election(etcd, "election");
      const leadership = await election.campaign(name, { signal, ttlSeconds: 5 });
      await signWhileHeld(etcd, "log/leader", name, leadership);
    }),
  ]);
  const queue = new Queue(etcd, "queue");
  let number = 0;
  const producer = repeat(signal, async () => {
    const item = `item ${number++}`;
    await queue.push(item, { signal });
    pushed.add(item);
  });
  const workers = [0, 1].map(() =>
    repeat(signal, async () => {
      for await (const item of queue.take({ signal, ttlSeconds: 5 })) {
        perhapsFinished.add(item.value);
        if (await item.ack()) finished.push(item.value);
        perhapsFinished.delete(item.value);
      }
    }),
  );
  const counter = new Counter(etcd, "counter");
  const adder = repeat(signal, async () => {
    sums.possible++;
    try {
      await counter.add();
      sums.certain++;
    } catch (error) {
      if (error instanceof ClientError && error.outcome === "did not happen") sums.possible--;
      throw error;
    }
  });
  const watcher = follow(etcd, { start, signal, seen });

  await makeTrouble(server, random);
  stop.abort();
  await Promise.all([...holders, producer, ...workers, adder, watcher]);

  const rest = new Queue(judge, "queue");
  while ((await rest.size()) > 0) {
    for await (const item of rest.take()) {
      if (await item.ack()) finished.push(item.value);
      break;
    }
  }
  for (const item of pushed) {
    assert.ok(finished.includes(item) || perhapsFinished.has(item), `${item} is lost`);
  }
  assert.equal(new Set(finished).size, finished.length, "an item was finished twice");

  const sum = await new Counter(judge, "counter").value();
  assert.ok(sum >= sums.certain && sum <= sums.possible, `${sum} of ${JSON.stringify(sums)}`);

  const history: string[] = [];
  const { revision: end } = await judge.put("log/end", "");
  await follow(judge, { start, signal: null, seen: history, end });
  assert.deepEqual(seen, history.slice(0, seen.length), "the watch skipped or duplicated an event");
  for (const log of ["log/lock", "log/leader"]) assertOneAtATime(history, log);
  const counts = { finished: finished.length, sum, seen: seen.length };
  t.diagnostic(JSON.stringify(counts));
  for (const [name, count] of Object.entries(counts)) assert.ok(count > 0, `nothing ${name}`);
});

/**
 * Runs `work` in a loop until `signal` is aborted. Ignores client errors and lost leases, which are
 * expected under faults.
 */
async function repeat(signal: AbortSignal, work: () => Promise<void>): Promise<void> {
  while (!signal.aborted) {
    try {
      await work();
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof ClientError || error instanceof LeaseLostError)) throw error;
    }
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Writes to `key` in transactions fenced by the lock's condition, then releases the lock. */
async function signWhileHeld(
  etcd: Etcd,
  key: string,
  name: string,
  holding: LockHandle,
): Promise<void> {
  try {
    for (let i = 0; i < 3; i++) {
      const value = `${holding.token} ${name}`;
      await etcd.transaction({ if: [holding.condition], do: [{ put: key, value }] });
    }
  } finally {
    await holding.release();
  }
}

async function follow(
  etcd: Etcd,
  options: { start: number; signal: AbortSignal | null; seen: string[]; end?: number },
): Promise<void> {
  const { start, signal, seen, end = Number.POSITIVE_INFINITY } = options;
  const watch = { from: start, ...(signal === null ? {} : { signal }) };
  for await (const change of etcd.watch({ prefix: "log/" }, watch)) {
    if (change.revision >= end) return;
    seen.push(`${change.revision} ${change.key} ${change.type === "put" ? change.value : ""}`);
  }
}

/** Asserts that fencing tokens never decrease, and that each token has a single holder. */
function assertOneAtATime(history: readonly string[], log: string): void {
  let last = { token: 0, name: "" };
  const entries = history.map((line) => line.split(" ")).filter(([, key]) => key === log);
  assert.ok(entries.length > 0, `nobody ever wrote ${log}`);
  for (const [revision, , token, name] of entries) {
    const next = { token: Number(token), name: name! };
    assert.ok(
      next.token > last.token || (next.token === last.token && next.name === last.name),
      `revision ${revision}: ${next.name} (${next.token}) wrote after ${last.name} (${last.token})`,
    );
    last = next;
  }
}

async function makeTrouble(server: TestEtcd, random: SeededRandom): Promise<void> {
  const names = server.members.map(({ name }) => name);
  for (let leftMs = minutes * 60_000; leftMs > 0;) {
    const member = random.pick(server.members);
    const others = names.filter((name) => name !== member.name);
    const [begin, end] = random.pick([
      [() => member.pause(), () => member.resume()],
      [() => member.stop(), () => member.start()],
      [() => server.partition([member.name], others), () => server.heal()],
      [() => server.partition(...names.map((name) => [name])), () => server.heal()],
    ]);
    await begin();
    leftMs -= await passTime(server, random);
    await end();
    leftMs -= await passTime(server, random);
  }
}

/**
 * Advances the clock by up to ten seconds. The clock moves one second at a time, so that clients
 * can receive responses between steps.
 */
async function passTime(server: TestEtcd, random: SeededRandom): Promise<number> {
  const parts = 1 + random.below(10);
  for (let i = 0; i < parts; i++) {
    await server.advance(1_000);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  return parts * 1_000;
}
