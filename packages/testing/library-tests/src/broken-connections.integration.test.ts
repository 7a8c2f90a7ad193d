/**
 * Runs each recipe against a real member and breaks one of its calls, either before the member
 * receives the request or after it has applied it. Every call is broken in turn.
 */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import {
  Barrier,
  Counter,
  Election,
  Etcd,
  type Leadership,
  type LockHandle,
  Mutex,
  Notice,
  Queue,
  type QueueItem,
  ReadWriteLock,
  Rendezvous,
  Schedule,
  Semaphore,
  ServiceRegistry,
  Topic,
} from "@kvorum/library";
import { startEtcd } from "@kvorum/test-server";
import { CallFailure, type Channel, Client, grpcConnector } from "@kvorum/transport";

type Moment = "before" | "after";
type Scenario = (etcd: Etcd, moment: Moment) => Promise<void>;

let server: Awaited<ReturnType<typeof startEtcd>>;
let observer: Etcd;
before(async () => {
  server = await startEtcd();
  observer = server.client({ timeoutMs: 60_000 });
});
after(() => server.stop());

/** Returns a client whose connection is reset at its `step`th call or stream. */
function breakingClient(step: number, moment: Moment, options = {}) {
  const connect = grpcConnector({ tls: null });
  const state = { callsCount: 0, broken: null as string | null };
  const isDue = (path: string) => {
    if (++state.callsCount === step) state.broken = path.split("/").at(-1)!;
    return state.callsCount === step;
  };
  const breakCalls = (channel: Channel) => {
    const { unary, stream } = channel;
    channel.unary = async (path, ...rest) => {
      if (!isDue(path)) return await unary.call(channel, path, ...rest);
      if (moment === "after") await unary.call(channel, path, ...rest).catch(() => {});
      throw new CallFailure({ status: 14, message: "connection reset by peer", isSent: true });
    };
    channel.stream = (path, ...rest) => {
      const opened = stream.call(channel, path, ...rest);
      if (!isDue(path)) return opened;
      return {
        send: (message) => moment === "after" && opened.send(message),
        halfClose: () => opened.halfClose(),
        cancel: () => opened.cancel(),
        [Symbol.asyncIterator]: () => ({
          async next() {
            if (moment === "after") await opened[Symbol.asyncIterator]().next();
            throw new CallFailure({ status: 14, message: "connection reset", isSent: true });
          },
        }),
      };
    };
    return channel;
  };
  const client = new Client({
    endpoints: server.endpoints,
    connect: async (endpoint) => breakCalls(await connect(endpoint)),
    callTimeoutMs: 60_000,
    ...options,
  });
  return { etcd: new Etcd(client), state };
}

const keys = async () => (await observer.getAll({})).map(({ key }) => key);
const hold = { ttlSeconds: 600 };
const receipts = { receiptPrefix: "receipts/" };

/** Acquires a free lock, then one that another client releases only once this one is waiting. */
function locking(
  acquire: (etcd: Etcd, options: typeof hold) => Promise<LockHandle | Leadership>,
): Scenario {
  return async (etcd) => {
    for (const isContended of [false, true]) {
      const other = isContended ? await acquire(observer, hold) : null;
      const waiting = acquire(etcd, hold);
      if (other !== null) {
        for await (const _ of observer.watch({}, { from: other.token + 1 })) break;
        await other.release();
      }
      const handle = await waiting;
      const [entry, ...duplicates] = await observer.getAll({});
      assert.deepEqual([entry?.createRevision, duplicates], [handle.token, []]);
      if ("proclaim" in handle) await handle.proclaim("again");
      await handle.release();
    }
  };
}

function working(finish: (item: QueueItem<string>, queue: Queue) => Promise<boolean>): Scenario {
  return async (etcd) => {
    const queue = new Queue(etcd, "jobs");
    await queue.push("job");
    assert.equal(await queue.size(), 1);
    let attempts = 0;
    for await (const item of queue.take(hold)) {
      assert.equal(item.attempts, ++attempts);
      if (await finish(item, queue)) break;
    }
    // A queue keeps this one key once a call has had an unknown outcome.
    await observer.delete("jobs/fence");
  };
}

/** Checks that a write is applied once, or fails at one of the moments in `mayFail` and says so. */
function atMostOnce(write: (etcd: Etcd) => Promise<unknown>, mayFail: Moment[]): Scenario {
  return async (etcd, moment) => {
    const error = await write(etcd).then(
      () => null,
      (failure) => failure,
    );
    const version = (await observer.entry("name"))?.version ?? 0;
    if (error === null) assert.equal(version, 1);
    else {
      assert.ok(mayFail.includes(moment), String(error));
      assert.equal(error.outcome, "may have happened");
      assert.equal(version, moment === "after" ? 1 : 0);
    }
    await observer.delete("name");
  };
}

const recipes: Record<string, Scenario> = {
  Mutex: locking((etcd, options) => new Mutex(etcd, "name").acquire(options)),
  Election: locking((etcd, options) => new Election(etcd, "name").campaign("me", options)),
  Semaphore: locking((etcd, options) =>
    new Semaphore(etcd, "name", { permits: 1 }).acquire(options),
  ),
  ReadWriteLock: locking((etcd, options) => new ReadWriteLock(etcd, "name").write(options)),
  Barrier: locking((etcd, options) => new Barrier(etcd, "name").hold(options)),
  "Mutex with the caller's lease": async (etcd) => {
    const lease = await etcd.lease(600);
    const other = await new Mutex(observer, "name").acquire(hold);
    assert.equal(await new Mutex(etcd, "name").tryAcquire({ lease }), null);
    await other.release();
    await (await new Mutex(etcd, "name").acquire({ lease })).release();
    assert.deepEqual(await keys(), []);
    await lease.release();
  },
  Rendezvous: async (etcd) => {
    const enter = (store: Etcd) => new Rendezvous(store, "name", { count: 2 }).enter(hold);
    const both = await Promise.all([enter(etcd), enter(observer)]);
    assert.equal(await observer.count({ prefix: "name/here/" }), 2);
    await Promise.all(both.map((one) => one.leave()));
  },
  ServiceRegistry: async (etcd) => {
    for (const options of [hold, { ...hold, checks: [] }]) {
      const registry = new ServiceRegistry(etcd);
      const registration = await registry.register("api", { address: "a:1" }, options);
      await registration.update({ address: "a:2" });
      if ("checks" in options) {
        await registration.drain();
        await registration.resume();
      }
      assert.deepEqual(
        (await registry.instances("api")).map(({ address }) => address),
        ["a:2"],
      );
      await registration.close();
    }
  },
  "Queue with a retry": working(async (item) => {
    if (item.attempts === 1) assert.equal(await item.nack({ delaySeconds: 0 }), "retry");
    else assert.equal(await item.ack(), true);
    return item.attempts === 2;
  }),
  "Queue with a dead letter": working(async (item, queue) => {
    assert.equal(await item.nack({ retry: false }), "dead");
    assert.equal(await queue.deleteDeadLetter(item.id), true);
    return true;
  }),
  Schedule: async (etcd) => {
    const stop = new AbortController();
    const runs: number[] = [];
    await new Schedule(etcd, "name", { everyMs: 20 }).run(
      (due) => void (runs.push(due.getTime()) === 2 && stop.abort()),
      { signal: stop.signal },
    );
    assert.ok(runs[0]! < runs[1]!);
    await observer.delete("name");
  },
  "Counter with receipts": atMostOnce(
    async (etcd) => assert.equal(await new Counter(etcd, "name", receipts).add(), 1),
    [],
  ),
  "Topic with receipts": atMostOnce(async (etcd) => {
    const revision = await new Topic(etcd, "name", receipts).publish("m");
    assert.equal(revision, (await observer.entry("name"))?.revision);
  }, []),
  "Notice with receipts": atMostOnce((etcd) => new Notice(etcd, "name", receipts).give(), []),
  Counter: atMostOnce((etcd) => new Counter(etcd, "name").add(), ["after"]),
  Topic: atMostOnce((etcd) => new Topic(etcd, "name").publish("m"), ["before", "after"]),
  Notice: atMostOnce((etcd) => new Notice(etcd, "name").give(), ["before", "after"]),
};

/** More than any recipe needs. The number of calls of a Schedule depends on timing. */
const MAX_STEPS = 40;

for (const [name, run] of Object.entries(recipes)) {
  test(`${name} leaves no duplicate or orphan if any one call is broken`, async () => {
    for (const moment of ["before", "after"] as const) {
      for (let step = 1; step <= MAX_STEPS; step++) {
        await server.reset();
        const { etcd, state } = breakingClient(step, moment);
        try {
          await run(etcd, moment);
          assert.deepEqual([await keys(), await observer.leases()], [[], []]);
        } catch (cause) {
          throw new Error(`broken ${moment} call ${step}, ${state.broken}`, { cause });
        } finally {
          etcd.close();
        }
        if (state.broken === null) break;
      }
    }
  });
}

for (const [name, grants] of Object.entries({
  "no permission for the fence": [],
  "read permission for the fence": [["read", { prefix: "jobs/" }]],
  "no permission to watch the queue": [["read and write", "jobs/fence"]],
} as const)) {
  test(`a queue works with ${name}, and never repeats a push`, async () => {
    await using secured = await startEtcd({ flags: { "bcrypt-cost": 4 } });
    const { auth } = secured.client({ timeoutMs: 60_000 });
    for (const user of ["root", "app"]) {
      await auth.addUser(user, "pw");
      await auth.addRole(user);
      await auth.grantRole(user, user);
    }
    for (const kind of ["items", "claims", "attempts"]) {
      await auth.grantPermission("app", "read and write", { prefix: `jobs/${kind}/` });
    }
    for (const [access, keys] of grants) await auth.grantPermission("app", access, keys);
    await auth.enable();
    const options = {
      endpoints: secured.endpoints,
      credentials: { kind: "password", name: "app", password: "pw" },
    };
    const worker = new Queue(
      secured.client({ user: "app", password: "pw", timeoutMs: 60_000 }),
      "jobs",
    );
    const outcomes = new Set<string>();
    for (const moment of ["before", "after"] as const) {
      // The first call is the login.
      for (let step = 2; step <= 5; step++) {
        const { etcd } = breakingClient(step, moment, options);
        const outcome = await new Queue(etcd, "jobs").push("job").then(
          () => "stored",
          (error) => error.outcome,
        );
        etcd.close();
        outcomes.add(outcome);
        assert.equal(await worker.size(), outcome === "stored" ? 1 : 0);
        if (outcome === "stored")
          for await (const item of worker.take(hold)) if (await item.ack()) break;
      }
    }
    assert.deepEqual([...outcomes], ["stored", "may have happened"]);
  });
}

test("concurrent additions with receipts are each applied once", async () => {
  await server.reset();
  const clients = [3, 4, 5, 6].map((step) => breakingClient(step, "after").etcd);
  const add = (etcd: Etcd) => new Counter(etcd, "name", receipts).add();
  const values = await Promise.all(clients.map(add));
  for (const etcd of clients) etcd.close();
  assert.deepEqual([values.toSorted((a, b) => a - b), await keys()], [[1, 2, 3, 4], ["name"]]);
});

test("a write that an unresponsive member holds is retried on another member", async () => {
  await using cluster = await startEtcd({ members: 3 });
  const etcd = cluster.client({ timeoutMs: 3_000 });
  await Promise.all(cluster.members.map(() => etcd.get("connect")));
  const { leaderId } = await etcd.maintenance.status();
  const follower = (await etcd.cluster.members()).find(({ id }) => id !== leaderId)!;
  const paused = cluster.members.find(({ name }) => name === follower.name)!;
  paused.pause();
  const names = ["a", "b", "c"];
  const locks = await Promise.all(names.map((name) => new Mutex(etcd, name).acquire(hold)));
  assert.equal(await etcd.count({}), locks.length);
  paused.resume();
});
