/**
 * Runs all recipes on concurrent clients whose requests and responses are lost or delayed, whose
 * calls are aborted, and which are cut off for a while. Then checks the store's history against the
 * results of the calls. The seed selects the operations and faults; their timing is real.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { SeededRandom } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import {
  Barrier,
  Counter,
  Election,
  Etcd,
  type HoldOptions,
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
import { startEtcd } from "@kvorum/test-server";
import { CallFailure, Client, grpcConnector } from "@kvorum/transport";

const CLIENTS_COUNT = 4;
const STEPS_COUNT = 60;
/** Long enough that no key expires during the test. */
const ttlSeconds = 600;
const receipts = { receiptPrefix: "receipts/" };

/** Creates clients whose unary calls fail until `heal()`. */
class FaultyNetwork {
  #isFaulty = true;
  readonly #lateRequests: Promise<unknown>[] = [];
  readonly #observer: Etcd;

  constructor(observer: Etcd) {
    this.#observer = observer;
  }

  /** If the request is a push, gives the workers up to two seconds to finish its item. */
  async #letWorkersFinish(request: Uint8Array): Promise<void> {
    const key = /(jobs\/items\/[\w-]+)\W+value-/.exec(Buffer.from(request).toString())?.[1];
    if (key === undefined) return;
    for (let poll = 0; poll < 100 && (await this.#observer.entry(key)) !== null; poll++)
      await sleep(20);
  }

  client(endpoints: readonly string[], random: SeededRandom): Etcd {
    const connect = grpcConnector({ tls: null });
    const reset = (isSent: boolean) =>
      new CallFailure({ status: 14, message: "connection reset", isSent });
    let outageCalls = 0;
    const faultyConnect: typeof connect = async (endpoint) => {
      const channel = await connect(endpoint);
      const unary = channel.unary.bind(channel);
      channel.unary = async (path, request, options) => {
        if (!this.#isFaulty) return await unary(path, request, options);
        if (random.chance(1, 100)) outageCalls = 8;
        if (outageCalls-- > 0) throw reset(true);
        const fault =
          random.chance(1, 5) && random.pick(["late request", "lost response", "late response"]);
        if (fault === false) return await unary(path, request, options);
        const delayMs = random.below(80);
        if (fault === "late request") {
          const uncanceled = { ...options, signal: null };
          this.#lateRequests.push(
            Promise.allSettled([sleep(delayMs).then(() => unary(path, request, uncanceled))]),
          );
          throw reset(true);
        }
        const response = await unary(path, request, options);
        await sleep(delayMs);
        if (fault === "lost response") await this.#letWorkersFinish(request);
        if (fault === "lost response" || options.signal?.aborted) throw reset(true);
        return response;
      };
      return channel;
    };
    return new Etcd(new Client({ endpoints, connect: faultyConnect, callTimeoutMs: 60_000 }));
  }

  async heal(): Promise<void> {
    this.#isFaulty = false;
    await Promise.all(this.#lateRequests);
  }
}

/** Resolves with null if a call fails in a way that the faults explain. */
function attempt<Result>(call: Promise<Result>): Promise<Result | null> {
  return call.catch((error: Error) => {
    if (!["ClientError", "AbortError", "TimeoutError"].includes(error.name)) throw error;
    return null;
  });
}

const locks: Record<
  string,
  (etcd: Etcd, name: string, options: HoldOptions) => Promise<LockHandle | null>
> = {
  mutex: (etcd, name, options) => new Mutex(etcd, name).acquire(options),
  try: (etcd, name, options) => new Mutex(etcd, name).tryAcquire(options),
  election: (etcd, name, options) => new Election(etcd, name).campaign("me", options),
  barrier: (etcd, name, options) => new Barrier(etcd, name).hold(options),
  semaphore: (etcd, name, options) => new Semaphore(etcd, name, { permits: 1 }).acquire(options),
  writer: (etcd, name, options) => new ReadWriteLock(etcd, name).write(options),
};

/** What the clients have observed. */
class Observations {
  /** The unique value of each push and message, and whether its call succeeded. */
  readonly sent = new Map<string, boolean>();
  readonly delivered = new Set<string>();
  readonly sums: (number | null)[] = [];
  readonly runs: number[] = [];
  readonly holders = new Set<string>();
  readonly tokens = new Map<string, number>();
}

async function runClient(
  etcd: Etcd,
  observer: Etcd,
  random: SeededRandom,
  seen: Observations,
): Promise<void> {
  const lease = await etcd.lease(ttlSeconds);
  const limit = () => {
    const timeoutMs = 1 + random.below(150);
    return random.chance(1, 2) ? { timeoutMs } : { signal: AbortSignal.timeout(timeoutMs) };
  };
  const anyLimit = () => (random.chance(1, 3) ? limit() : {});
  const hold = () => ({ ...limit(), ...(random.chance(3, 4) ? { lease } : { ttlSeconds }) });
  const send = async (write: (value: string) => Promise<unknown>) => {
    const value = `value-${seen.sent.size}`;
    seen.sent.set(value, false);
    seen.sent.set(value, (await attempt(write(value))) !== null);
  };
  const lock = async () => {
    const name = random.pick(Object.keys(locks));
    const handle = await attempt(locks[name]!(etcd, name, hold()));
    if (handle === null) return;
    assert.ok(!seen.holders.has(name), `${name} has two holders`);
    assert.ok(handle.token > (seen.tokens.get(name) ?? 0), `${name} reused a token`);
    seen.holders.add(name);
    seen.tokens.set(name, handle.token);
    await sleep(random.below(20));
    assert.ok(
      (await observer.transaction({ if: [handle.condition] })).succeeded,
      `${name} was lost`,
    );
    seen.holders.delete(name);
    await attempt(handle.release(anyLimit()));
  };
  const push = () => send((value) => new Queue(etcd, "jobs").push(value, anyLimit()));
  const others = [
    () =>
      send((value) =>
        new Topic(etcd, "topic", random.pick([receipts, {}])).publish(value, anyLimit()),
      ),
    () => send((value) => new Notice(etcd, "notice", receipts).give(value, anyLimit())),
    async () =>
      seen.sums.push(
        await attempt(new Counter(etcd, "counter", random.pick([receipts, {}])).add(1, anyLimit())),
      ),
    async () => {
      const participation = await attempt(
        new Rendezvous(etcd, "meeting", { count: 2 }).enter(hold()),
      );
      if (participation !== null) await attempt(participation.leave(limit()));
    },
    async () => {
      const options = { ttlSeconds, ...anyLimit() };
      const registration = await attempt(
        new ServiceRegistry(etcd).register("api", { address: "a:1" }, options),
      );
      if (registration !== null) await attempt(registration.close(anyLimit()));
    },
  ];
  for (let step = 0; step < STEPS_COUNT; step++)
    await random.pick<() => Promise<unknown>>([lock, push, random.pick(others)])();
}

async function runWorker(etcd: Etcd, signal: AbortSignal, seen: Observations): Promise<void> {
  for await (const item of new Queue(etcd, "jobs").take({ signal, ttlSeconds })) {
    seen.delivered.add(item.value);
    const limit = { timeoutMs: 50 };
    const isRetried = item.attempts === 1 && item.value.endsWith("7");
    await attempt<unknown>(isRetried ? item.nack({ delaySeconds: 0, ...limit }) : item.ack(limit));
  }
}

/** Waits for the cleanups, and returns the keys that no client owns. */
async function orphans(observer: Etcd): Promise<string[]> {
  const permanent = ["counter", "topic", "notice", "schedule", "jobs/fence", "meeting/complete"];
  for (let poll = 0; ; poll++) {
    const keys = (await observer.getAll({}))
      .map(({ key }) => key)
      .filter((key) => !permanent.includes(key));
    if (keys.length === 0 || poll === 300) return keys;
    await sleep(100);
  }
}

/** Returns the violations in the store's history. */
async function checkHistory(observer: Etcd, seen: Observations): Promise<string[]> {
  const violations: string[] = [];
  const stored = new Set<string>();
  await observer.put("last", "");
  for await (const change of observer.watch({}, { from: 1 })) {
    if (change.key === "last") break;
    if (change.type !== "put" || !seen.sent.has(change.value)) continue;
    if (stored.has(change.value)) violations.push(`${change.key} was stored twice`);
    stored.add(change.value);
    if (change.key.startsWith("jobs/") && !seen.delivered.has(change.value))
      violations.push(`${change.key} was not delivered`);
  }
  for (const [value, isAcknowledged] of seen.sent) {
    if (isAcknowledged && !stored.has(value)) violations.push(`${value} was lost`);
  }
  const sums = seen.sums.filter((sum) => sum !== null);
  const total = await new Counter(observer, "counter").value();
  if (new Set(sums).size < sums.length || total < sums.length || total > seen.sums.length) {
    violations.push(`the counter is ${total} after the results ${seen.sums.join()}`);
  }
  if (new Set(seen.runs).size < seen.runs.length) violations.push("a scheduled run was repeated");
  return violations;
}

for (const seed of testSeeds("1-2")) {
  test(`concurrent recipes leave no duplicate or orphan under faults (seed ${seed})`, async (t) => {
    await using server = await startEtcd();
    const observer = server.client({ timeoutMs: 60_000 });
    const random = new SeededRandom(seed);
    const fork = () => new SeededRandom(random.nextUint32());
    const network = new FaultyNetwork(observer);
    const clients = Array.from({ length: CLIENTS_COUNT }, () =>
      network.client(server.endpoints, fork()),
    );
    const seen = new Observations();
    const stop = new AbortController();
    const { signal } = stop;
    t.after(() => {
      stop.abort();
      for (const etcd of clients) etcd.close();
    });
    const loops = [observer, ...clients.slice(2)].flatMap((etcd) => [
      runWorker(etcd, signal, seen),
      new Schedule(etcd, "schedule", { everyMs: 100 }).run(
        (due) => void seen.runs.push(due.getTime()),
        { signal },
      ),
    ]);
    await Promise.all(clients.map((etcd) => runClient(etcd, observer, fork(), seen)));
    await network.heal();
    const found = {
      orphans: await orphans(observer),
      violations: await checkHistory(observer, seen),
    };
    stop.abort();
    await Promise.all(loops);
    assert.deepEqual(found, { orphans: [], violations: [] });
    assert.ok(seen.delivered.size > 0 && seen.tokens.size > 0);
  });
}

for (const load of ["a backlog", "one item at a time"]) {
  test(`16 workers need at most 4 transactions per item with ${load}`, async (t) => {
    const itemsCount = 200;
    await using server = await startEtcd();
    let transactionsCount = 0;
    const etcd = server.client({
      timeoutMs: 60_000,
      onCall: ({ method }) => void (transactionsCount += Number(/txn/i.test(method))),
    });
    const producer = new Queue(server.client({ timeoutMs: 60_000 }), "jobs");
    let pushedCount = load === "a backlog" ? itemsCount : 1;
    for (let item = 0; item < pushedCount; item++) await producer.push("job");
    const stop = new AbortController();
    let ackedCount = 0;
    const work = async () => {
      for await (const item of new Queue(etcd, "jobs").take({ signal: stop.signal, ttlSeconds })) {
        assert.deepEqual([item.attempts, await item.ack()], [1, true]);
        if (++ackedCount === itemsCount) stop.abort();
        if (pushedCount++ < itemsCount) void sleep(10).then(() => producer.push("job"));
      }
    };
    await Promise.all(Array.from({ length: 16 }, work));
    const perItem = transactionsCount / itemsCount;
    t.diagnostic(`${perItem} transactions per item, including the ack`);
    assert.ok(perItem >= 2 && perItem <= 4, `${perItem} transactions per item`);
  });
}
