import assert from "node:assert/strict";
import { describe, type TestContext, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { ServiceRegistry } from "@kvorum/library";
import { callApi } from "../testing/catalog-calls.ts";
import { startCatalogCluster } from "../testing/catalog-cluster.ts";
import { deleteSavedDrains, expireSavedDrains } from "./leftover-keys.ts";

const LISTING = "services/web/1";
const DEFINITION = "kvorum/catalog/services/web/1/definition";
const SAVED = "kvorum/catalog/services/web/1/drain";
const HOUR_MS = 3_600_000;

async function setUp(t: TestContext) {
  const cluster = await startCatalogCluster(t, { "enable-catalog": true });
  const { etcd, server } = cluster;
  const leaseOfInstance = async () => (await etcd.entry(DEFINITION))?.lease ?? null;
  return {
    ...cluster,
    /** Starts a program, which has its own client and registry. */
    async program(address = "10.0.0.1:80") {
      const client = server.client();
      const registry = new ServiceRegistry(client);
      const checks = [{ type: "ttl", ttlSeconds: 600, initialState: "passing" }] as const;
      const register = () =>
        registry.register("web", { address }, { id: "1", checks, ttlSeconds: 9 });
      return { client, register, registration: await register() };
    },
    isListed: async () => (await etcd.get(LISTING)) !== null,
    /** Ends the instance's lease, and waits until its owner has registered it again. */
    async outage() {
      await etcd.revoke((await leaseOfInstance())!);
      await until(async () => (await leaseOfInstance()) !== null);
    },
    leaseOfInstance,
  };
}

describe("drains", { concurrency: true }, () => {
  test("an operator's drain outlasts the lease, until resume or close()", async (t) => {
    const { program, succeed, outage, isListed, keys } = await setUp(t);
    const { registration } = await program();
    await succeed("service drain web 1");
    await outage();
    assert.equal(await isListed(), false);
    await succeed("service resume web 1");
    await outage();
    assert.equal(await isListed(), true);
    await succeed("service drain web 1");
    await registration.close();
    assert.deepEqual(await keys(SAVED), []);
  });

  test("a program's drain outlasts the lease, and stays ended once an operator ends it", async (t) => {
    const { program, succeed, outage, isListed } = await setUp(t);
    const { registration } = await program();
    await registration.drain("warming up");
    await outage();
    assert.equal(await isListed(), false);
    await succeed("service resume web 1");
    await registration.update({ address: "10.0.0.2:80" });
    assert.equal(await isListed(), true);
  });

  test("a successor starts undrained, and its predecessor cannot change it", async (t) => {
    const { program, etcd, isListed, keys, succeed } = await setUp(t);
    const old = (await program()).registration;
    await old.drain("shutting down");
    const oldLease = (await etcd.entry(DEFINITION))!.lease!;
    await program("10.0.0.2:80");
    assert.deepEqual([await isListed(), await keys(SAVED)], [true, []]);
    const stored = () => etcd.getAll({ prefix: "kvorum/catalog/services/web/1/" });
    const withoutHealth = async () =>
      (await stored())
        .filter(({ key }) => !key.endsWith("/health"))
        .map(({ revision }) => revision);
    const before = await withoutHealth();
    await old.drain("still shutting down");
    await old.beat({ state: "critical" });
    await old.update({ address: "10.0.0.3:80" });
    assert.deepEqual(await withoutHealth(), before);
    await succeed("service drain web 1");
    await old.resume();
    await etcd.revoke(oldLease);
    await old.close();
    assert.deepEqual([await isListed(), await keys(SAVED)], [false, [SAVED]]);
    assert.match((await etcd.get(DEFINITION))!, /10\.0\.0\.2/);
  });

  test("a program that registers again keeps an operator's drain, but not its own", async (t) => {
    const { program, succeed, isListed } = await setUp(t);
    const { register } = await program();
    await succeed("service drain web 1");
    const second = await register();
    assert.equal(await isListed(), false);
    await second.drain("shutting down");
    await register();
    assert.equal(await isListed(), true);
  });

  test("the drain of an absent program can be ended, and expires after 72 hours", async (t) => {
    const { program, succeed, etcd, keys, leaseOfInstance } = await setUp(t);
    const drainAndCrash = async () => {
      const { client } = await program();
      await succeed("service drain web 1");
      await expireSavedDrains(etcd, 1);
      client.close();
      const lease = await leaseOfInstance();
      if (lease !== null) await etcd.revoke(lease);
      assert.deepEqual(await keys(SAVED), [SAVED]);
    };
    for (const command of ["resume", "deregister"]) {
      await drainAndCrash();
      await succeed(`service ${command} web 1`);
      assert.deepEqual(await keys(SAVED), []);
    }
    await drainAndCrash();
    for (const hours of [100, 171]) await expireSavedDrains(etcd, hours * HOUR_MS);
    assert.deepEqual(await keys(SAVED), [SAVED]);
    await expireSavedDrains(etcd, 172 * HOUR_MS);
    assert.deepEqual(await keys(SAVED), []);
  });

  test("an HTTP registration keeps its drain across leases if it names its owner", async (t) => {
    const { server, etcd, isListed, leaseOfInstance } = await setUp(t);
    const register = async (owner: string) => {
      const lease = (await etcd.expiringLease(600, {})).toString(16);
      await callApi(server.url, `PUT /services/web/1?lease=${lease}&owner=${owner}`, {
        address: "a:1",
      });
    };
    await register("first");
    await callApi(server.url, "PUT /services/web/1/drain");
    await etcd.revoke((await leaseOfInstance())!);
    await register("first");
    assert.equal(await isListed(), false);
    await register("second");
    assert.equal(await isListed(), true);
  });

  test("an agent's drain outlasts a restart, but not a reinstallation", async (t) => {
    const { start, file, succeed, etcd, isListed, keys, leaseOfInstance } = await setUp(t);
    const config = file(
      "agent.json",
      '{"node":"1","address":"10.0.0.7","services":[{"name":"web","port":80}]}',
    );
    const boot = async (disk: string) => {
      const consul = file("consul.json", JSON.stringify({ data_dir: `${config}.${disk}` }));
      const agent = start("agent", "--config", config, "--consul-config", consul);
      await until(async () => (await leaseOfInstance()) !== null);
      return agent;
    };
    const first = await boot("old");
    await succeed("service drain web 1");
    await first.stop();
    for (const hours of [1, 1000]) await expireSavedDrains(etcd, hours * HOUR_MS);
    const second = await boot("old");
    assert.equal(await isListed(), false);
    await second.stop();
    const third = await boot("new");
    assert.equal(await isListed(), true);
    await succeed("service drain web 1");
    await third.stop();
    assert.equal(await deleteSavedDrains(etcd, "2"), false);
    assert.equal(await deleteSavedDrains(etcd, "1"), true);
    assert.deepEqual(await keys(SAVED), []);
  });

  test("the instance of a failed host can be drained before the host returns", async (t) => {
    const { succeed, etcd } = await setUp(t);
    const copy = { address: "a:1", node: "n", isCheckedByAgent: true, owner: "o" };
    await etcd.put("kvorum/catalog/nodes/n/retained", '{"address":"a"}');
    await etcd.put("kvorum/catalog/services/web/1/retained", JSON.stringify(copy));
    await succeed("service drain web 1 --reason repair");
    assert.match((await etcd.get(SAVED))!, /"owner":"o".*"repair".*"node":"n"/);
    assert.match(await succeed("service show web"), /repair/);
    await succeed("service resume web 1");
    assert.equal(await etcd.get(SAVED), null);
    assert.doesNotMatch(await succeed("service show web"), /repair/);
  });
});
