/** Delivers requests to a real member long after the client has seen them fail and retried them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Election, Etcd, Mutex, ServiceRegistry, Topic } from "@kvorum/library";
import { etcdserverpb as pb } from "@kvorum/proto";
import { startEtcd } from "@kvorum/test-server";
import { CallFailure, type Channel, Client, grpcConnector } from "@kvorum/transport";

/** Returns a client that fails the next write of each method given to `delay()`, and holds it until `deliver()`. */
function delayingClient(endpoints: readonly string[]) {
  const connect = grpcConnector({ tls: null });
  const pending = new Set<string>();
  const held: (() => Promise<unknown>)[] = [];
  const delayCalls = (channel: Channel) => {
    const unary = channel.unary.bind(channel);
    channel.unary = async (path, request, options) => {
      const method = path.split("/").at(-1)!;
      const isRead =
        method === "Txn" && !pb.decodeTxnRequest(request).success.some((op) => op.requestPut);
      if (isRead || options.signal?.aborted || !pending.delete(method))
        return await unary(path, request, options);
      held.push(() => unary(path, request, { ...options, signal: null }));
      throw new CallFailure({ status: 14, message: "connection reset", isSent: true });
    };
    return channel;
  };
  const client = new Client({
    endpoints,
    connect: async (endpoint) => delayCalls(await connect(endpoint)),
    callTimeoutMs: 60_000,
  });
  const deliver = async () => {
    assert.ok(held.length > 0);
    for (const send of held) await Promise.allSettled([send()]);
  };
  const delay = (...methods: string[]) => {
    for (const method of methods) pending.add(method);
  };
  return { etcd: new Etcd(client), delay, deliver };
}

type Scenario = (etcd: Etcd, delay: (...methods: string[]) => void) => Promise<unknown>;
const hold = { ttlSeconds: 600 };

async function registerWithCheck(etcd: Etcd) {
  const checker = { name: "m", prefix: "services/", datacenter: "dc1" };
  await etcd.put("kvorum/catalog/checkers/1", JSON.stringify(checker));
  const checks = [{ type: "ttl", id: "alive", ttlSeconds: 600 }] as const;
  return await new ServiceRegistry(etcd).register("api", { address: "a:1" }, { ...hold, checks });
}

const scenarios: Record<string, Scenario> = {
  "publish a message again": (etcd, delay) => {
    delay("LeaseGrant", "Txn");
    return new Topic(etcd, "topic", { receiptPrefix: "receipts/" }).publish("message");
  },
  "acquire a released lock": async (etcd, delay) => {
    delay("LeaseGrant", "Txn");
    await (await new Mutex(etcd, "lock").acquire(hold)).release();
  },
  "undo a later proclaim()": async (etcd, delay) => {
    const election = new Election(etcd.namespace("app/"), "election");
    const leadership = await election.campaign("first", hold);
    delay("Txn");
    await leadership.proclaim("second");
    await leadership.proclaim("third");
    assert.equal((await election.leader())?.value, "third");
  },
  "undo a proclaim() that follows overlapping ones": async (etcd, delay) => {
    const leadership = await new Election(etcd, "election").campaign("first", hold);
    delay("Txn");
    const signal = AbortSignal.abort();
    const canceled = ["a", "b", "c"].map((value) => leadership.proclaim(value, { signal }));
    await Promise.allSettled([...canceled, leadership.proclaim("d")]);
    await leadership.proclaim("last");
  },
  "undo a later update of a registration": async (etcd, delay) => {
    const registry = new ServiceRegistry(etcd);
    delay("Txn", "Put");
    const registration = await registry.register("api", { address: "a:1" }, hold);
    delay("Txn", "Put");
    await registration.update({ address: "a:2" });
    await registration.update({ address: "a:3" });
    assert.deepEqual(await registry.instances("api"), [{ address: "a:3" }]);
  },
  "undo a later heartbeat": async (etcd, delay) => {
    const registration = await registerWithCheck(etcd);
    delay("Txn");
    await registration.beat();
    await registration.beat({ state: "critical" });
  },
};

for (const [name, run] of Object.entries(scenarios)) {
  test(`late requests do not ${name}`, async (t) => {
    await using server = await startEtcd();
    const observer = server.client({ timeoutMs: 60_000 });
    const { etcd, delay, deliver } = delayingClient(server.endpoints);
    t.after(() => etcd.close());
    await run(etcd, delay);
    const before = await observer.list({});
    await deliver();
    assert.equal((await observer.list({})).revision, before.revision);
  });
}

test("overlapping proclaim() and update() calls take one request each, and the last wins", async () => {
  await using server = await startEtcd();
  let transactionsCount = 0;
  const etcd = server.client({
    timeoutMs: 60_000,
    onCall: ({ method }) => void (transactionsCount += Number(/txn/i.test(method))),
  });
  const [election, registry] = [new Election(etcd, "election"), new ServiceRegistry(etcd)];
  const leadership = await election.campaign("first", hold);
  const registration = await registry.register("api", { address: "a:1" }, hold);
  const addresses = Array.from({ length: 200 }, (_, index) => `a:${index + 1}`);
  transactionsCount = 0;
  await Promise.all(
    addresses.flatMap((address) => [
      leadership.proclaim(address),
      registration.update({ address }),
    ]),
  );
  assert.equal(transactionsCount, 400);
  assert.equal((await election.leader())?.value, "a:200");
  assert.deepEqual(await registry.instances("api"), [{ address: "a:200" }]);
});

test("the last of overlapping proclaim() calls wins after other writers have changed the key", async () => {
  await using server = await startEtcd();
  const etcd = server.client({ timeoutMs: 60_000 });
  const election = new Election(etcd, "election");
  const leadership = await election.campaign("first", hold);
  for (const writesCount of [1, 2, 5]) {
    for (let write = 0; write < writesCount; write++)
      await etcd.update(leadership.key, () => "other");
    await Promise.all(["a", "b", "c"].map((value) => leadership.proclaim(value)));
    assert.equal((await election.leader())?.value, "c");
  }
});

test("the last of overlapping heartbeats wins", async () => {
  await using server = await startEtcd();
  const etcd = server.client({ timeoutMs: 60_000 });
  const registration = await registerWithCheck(etcd);
  await registration.beat({ state: "warning" });
  const states = ["passing", "critical", "passing"] as const;
  await Promise.all(states.map((state) => registration.beat({ state })));
  const beats = (await etcd.getAll({})).filter(({ key }) => key.endsWith("/alive"));
  assert.deepEqual(
    beats.map(({ value }) => JSON.parse(value).state),
    ["passing"],
  );
});

test("a user who may only write can register and update an instance", async () => {
  await using server = await startEtcd({ flags: { "bcrypt-cost": 4 } });
  const { auth } = server.client({ timeoutMs: 60_000 });
  for (const user of ["root", "app"]) {
    await auth.addUser(user, "pw");
    await auth.addRole(user);
    await auth.grantRole(user, user);
  }
  await auth.grantPermission("app", "write", { prefix: "services/" });
  await auth.enable();
  const registryOf = (user: string) =>
    new ServiceRegistry(server.client({ user, password: "pw", timeoutMs: 60_000 }));
  const registration = await registryOf("app").register("api", { address: "a:1" }, hold);
  await registration.update({ address: "a:2" });
  assert.deepEqual(await registryOf("root").instances("api"), [{ address: "a:2" }]);
});
