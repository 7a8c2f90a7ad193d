import assert from "node:assert/strict";
import { test } from "node:test";
import { CallFailure } from "@kvorum/transport";
import { rejection, SmallEtcd } from "../testing/small-etcd.ts";
import { ServiceRegistry } from "./service-registry.ts";

const rejectPuts = (method: string): void => {
  if (method === "Put" || method === "Txn") throw rejection("PermissionDenied");
};

test("a failed registration leaks no lease", async () => {
  const etcd = new SmallEtcd();
  const registry = new ServiceRegistry(etcd.connect().store);
  etcd.onCall = rejectPuts;
  await assert.rejects(registry.register("web", { address: "a:1" }));
  assert.equal(etcd.leases.size, 0);
});

test("repeated failures to restore a registration leak no leases", async () => {
  const etcd = new SmallEtcd();
  const registry = new ServiceRegistry(etcd.connect().store);
  const registration = await registry.register("web", { address: "a:1" }, { ttlSeconds: 3 });
  etcd.onCall = rejectPuts;
  for (const id of etcd.leases.keys()) etcd.endLease(id);
  await etcd.time.advanceSettled(10_000);
  assert.ok(etcd.calls.filter((method) => method === "Put").length > 2);
  assert.equal(etcd.leases.size, 0);
  etcd.onCall = () => {};
  await etcd.time.advanceSettled(1_000);
  assert.deepEqual(await registry.instances("web"), [{ address: "a:1" }]);
  assert.equal(etcd.leases.size, 1);
  await registration.close();
  assert.deepEqual([etcd.keys, etcd.leases.size], [[], 0]);
});

test("registry and registration methods can be passed as callbacks", async () => {
  const registry = new ServiceRegistry(new SmallEtcd().connect().store);
  const registration = await registry.register("web", { address: "a:1" });
  const found = await Promise.all(["web", "web"].map(registry.instances, registry));
  assert.deepEqual(found, [[{ address: "a:1" }], [{ address: "a:1" }]]);
  await Promise.resolve("done").then(registration.close.bind(registration));
  assert.deepEqual(await registry.instances("web"), []);
});

test("a registration stops when its client is closed", async () => {
  const etcd = new SmallEtcd();
  const { client, store } = etcd.connect();
  await new ServiceRegistry(store).register("web", { address: "a:1" });
  client.close();
  await etcd.time.advanceSettled(1_000);
  assert.equal(etcd.time.waitingCount, 0);
});

test("a value that is not an instance does not hide the valid instances", async () => {
  const { store } = new SmallEtcd().connect();
  const registry = new ServiceRegistry(store);
  const registration = await registry.register("web", { address: "a:1" });
  await store.put("services/web/note", "moved to zone b");
  assert.deepEqual(await registry.instances("web"), [{ address: "a:1" }]);
  await registration.close();
});

test("after a failed renew(), a registration can be updated, and close() unlists it", async () => {
  const etcd = new SmallEtcd();
  const registry = new ServiceRegistry(etcd.connect().store);
  const registration = await registry.register("web", { address: "a:1" });
  await registration.renew();
  etcd.onCall = rejectPuts;
  await assert.rejects(registration.renew());
  etcd.onCall = () => {};
  await registration.update({ address: "b:2" });
  assert.deepEqual(await registry.instances("web"), [{ address: "b:2" }]);
  await registration.close();
  assert.deepEqual([etcd.keys, etcd.leases.size], [[], 0]);
});

test("a registration that has lost its lease does not replace its successor", async () => {
  const etcd = new SmallEtcd();
  const register = (address: string) =>
    new ServiceRegistry(etcd.connect().store).register("web", { address }, { id: "1", checks: [] });
  const reader = new ServiceRegistry(etcd.connect().store);
  const addresses = async () => (await reader.instances("web")).map(({ address }) => address);
  await register("old:1");
  const [oldLease] = etcd.leases.keys();
  const successor = await register("new:1");
  etcd.endLease(oldLease!);
  await etcd.time.advanceSettled(30_000);
  assert.deepEqual([await addresses(), etcd.leases.size], [["new:1"], 1]);
  await successor.close();
  await etcd.time.advanceSettled(10_000);
  assert.deepEqual(await addresses(), ["old:1"]);
});

const CHECKER = { name: "m", prefix: "services/", datacenter: "dc1" };
const TTL_CHECK = { checks: [{ type: "ttl", ttlSeconds: 30 }] } as const;

test("a wildcard address is rejected, with and without checks", async () => {
  const etcd = new SmallEtcd();
  const registry = new ServiceRegistry(etcd.connect().store);
  const wildcards = [
    "0.0.0.0:80",
    "0.0.0.0",
    "[::]:80",
    "::",
    ":::80",
    "[::0]:80",
    "[::ffff:0.0.0.0]:80",
  ];
  for (const options of [{}, { checks: [] }]) {
    const registration = await registry.register("web", { address: "10.0.0.0:80" }, options);
    for (const address of [...wildcards, "http://0.0.0.0:80/a"]) {
      await assert.rejects(registry.register("web", { address }, options), /wildcard/, address);
      await assert.rejects(registration.update({ address }), /wildcard/, address);
    }
    for (const address of [
      "[::1]:80",
      "::1",
      "[fd00::]:80",
      "0.example:80",
      "[::ffff:10.0.0.1]:80",
    ])
      await registration.update({ address });
    await registration.close();
  }
  assert.deepEqual([etcd.keys, etcd.leases.size], [[], 0]);
});

test("a definition rejects an integer that it cannot store exactly", async () => {
  const registry = new ServiceRegistry(new SmallEtcd().connect().store);
  const register = (id: unknown) =>
    registry.register("web", { address: "a:1", extra: { ids: [id] } } as never, { checks: [] });
  for (const id of [2 ** 60, 7340032123456789011n])
    await assert.rejects(register(id), /extra cannot hold/);
  await register("7340032123456789011");
});

test("a registration waits 3 s for a checker", async () => {
  const etcd = new SmallEtcd();
  const { store } = etcd.connect();
  const register = () => new ServiceRegistry(store).register("web", { address: "a:1" }, TTL_CHECK);
  const failure = assert.rejects(register(), { code: "NoChecker" });
  await etcd.time.advanceSettled(3500);
  await failure;
  const registration = register();
  await etcd.time.advanceSettled(2500);
  await store.put("kvorum/catalog/checkers/1", JSON.stringify(CHECKER));
  await etcd.time.advanceSettled(200);
  await registration;
});

test("a namespaced registration fails if it relies on the members, and names the namespace", async () => {
  const { store } = new SmallEtcd().connect();
  const register = (options: object) =>
    new ServiceRegistry(store.namespace("orders/")).register("web", { address: "a:1" }, options);
  await assert.rejects(register(TTL_CHECK), /namespace "orders\/"/);
  await register({ checks: [] });
  await store.put("kvorum/catalog/checkers/1", JSON.stringify(CHECKER));
  for (const options of [TTL_CHECK, { checks: [] }])
    await assert.rejects(register(options), /namespace "orders\/"/);
  await register({});
  const readPrefixes = ["orders/services/"];
  await store.put("kvorum/catalog/checkers/1", JSON.stringify({ ...CHECKER, readPrefixes }));
  await register({ checks: [] });
});

test("a denied registration names the command that permits it", async () => {
  const etcd = new SmallEtcd();
  const registry = new ServiceRegistry(etcd.connect().store);
  etcd.onCall = (method) => {
    if (method !== "Put" && method !== "Txn") return;
    throw new CallFailure({ status: 7, message: "etcdserver: permission denied", isSent: true });
  };
  for (const options of [{}, { checks: [] }]) {
    await assert.rejects(registry.register("web", { address: "a:1" }, options), {
      code: "PermissionDenied",
      message: /denied; to permit the registration, run "kvorum service grant ROLE web"$/,
    });
  }
});

for (const options of [{ id: "1" }, { id: "1", checks: [] }]) {
  test(`a replaced registration with ${JSON.stringify(options)} cannot change or remove its successor`, async (t) => {
    t.mock.method(process, "emitWarning", () => {});
    const etcd = new SmallEtcd();
    const registry = () => new ServiceRegistry(etcd.connect().store);
    const addresses = async () => (await registry().instances("web")).map(({ address }) => address);
    const old = await registry().register("web", { address: "old:1" }, options);
    const [oldLease] = etcd.leases.keys();
    await registry().register("web", { address: "new:1" }, options);
    await old.update({ address: "old:1", weight: 0 });
    await assert.rejects(old.renew(), { code: "Conflict" });
    assert.deepEqual(await addresses(), ["new:1"]);
    etcd.endLease(oldLease!);
    await etcd.time.advanceSettled(30_000);
    await old.close();
    assert.deepEqual([await addresses(), etcd.leases.size], [["new:1"], 1]);
  });
}
