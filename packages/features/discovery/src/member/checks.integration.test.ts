import assert from "node:assert/strict";
import { describe, type TestContext, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { definitionKey } from "@kvorum/catalog";
import { Etcd, type ServiceCheck, ServiceRegistry } from "@kvorum/library";
import { decide, enableAuth, startTestMember, startWithApi } from "@kvorum/testkit/features";
import { startTarget } from "../testing/check-target.ts";

const FAST = {
  intervalMs: 1000,
  timeoutMs: 30_000,
  failuresBeforeCritical: 1,
  successesBeforePassing: 1,
};
const http: ServiceCheck = { type: "http", url: "/health", ...FAST };

async function startCatalog(t: TestContext, allow = "127.0.0.1", more: readonly string[] = []) {
  const flags = ["--enable-catalog", `--health-check-allow=${allow}`, ...more];
  const member = await startWithApi(t, { flags });
  const { api, etcd } = member;
  await until(async () => (await etcd.count({ prefix: "kvorum/catalog/checkers/" })) === 1);
  const instances = async () => (await api.send("GET /services/web")).json.instances;
  const isListed = async () => (await etcd.count({ prefix: "services/web/" })) > 0;
  const untilReason = (pattern: RegExp) =>
    until(async () => pattern.test((await instances())[0]?.reasons[0] ?? ""));
  return { ...member, registry: new ServiceRegistry(etcd), instances, isListed, untilReason };
}

describe("health checks", { concurrency: true }, () => {
  test("an HTTP check lists, warns, unlists and relists an instance", async (t) => {
    const { registry, etcd, isListed, untilReason, output } = await startCatalog(t);
    const target = await startTarget(t);
    const { address, port } = target;
    const instance = { address, tags: ["v2"], weight: 3, metadata: { zone: "a" } };
    const registration = await registry.register("web", instance, { id: "a", checks: [http] });
    await until(isListed);
    assert.deepEqual(await registry.instances("web"), [
      { ...instance, Addr: address, host: "127.0.0.1", port },
    ]);
    target.status = 429;
    await untilReason(/^check http is warning: GET http:.*\/health: status 429$/);
    assert.equal(await isListed(), true);
    target.status = 500;
    await untilReason(/^check http is critical: .*status 500$/);
    assert.equal(await isListed(), false);
    assert.match(output.join(""), /unlisted a service instance.*status 500/);
    target.status = 200;
    await until(isListed);
    await registration.close();
    assert.equal(await etcd.count({ prefix: "kvorum/catalog/services/" }), 0);
    assert.equal(await isListed(), false);
  });

  test("a forbidden target receives no connection, even from a definition written as a key", async (t) => {
    const [allowed, forbidden] = [await startTarget(t), await startTarget(t)];
    const { etcd, instances } = await startCatalog(t, `${allowed.address},0.0.0.0/0`);
    allowed.status = 302;
    allowed.location = `http://${forbidden.address}/`;
    const checks = [
      { type: "tcp", address: forbidden.address },
      { type: "grpc", address: forbidden.address },
      { type: "http", url: `http://localhost:${forbidden.port}/` },
      { type: "tcp", address: `[::ffff:127.0.0.1]:${forbidden.port}` },
      { type: "http", url: "/redirect", timeoutMs: FAST.timeoutMs },
    ];
    const definition = JSON.stringify({ address: allowed.address, checks });
    await etcd.put(definitionKey({ service: "web", id: "a" }), definition);
    const statuses = async (): Promise<{ reason: string; sinceMs: number }[]> =>
      (await instances())[0].checks;
    await until(async () => (await statuses()).every(({ sinceMs }) => sinceMs > 0));
    const reasons = (await statuses()).map(({ reason }) => reason);
    assert.match(reasons.pop()!, /status 302 \(redirects are not followed\)/);
    for (const reason of reasons) assert.match(reason, /--health-check-allow/);
    assert.equal(forbidden.connections, 0);
  });

  test("a stored command check is never run by a member", async (t) => {
    const { etcd, api } = await startCatalog(t);
    const checks = [{ type: "command", command: ["true"] }];
    const key = definitionKey({ service: "web", id: "a" });
    await etcd.put(key, JSON.stringify({ address: "10.0.0.7:80", checks }));
    const { services, warnings } = (await api.send("GET /services")).json;
    assert.deepEqual(services, []);
    assert.deepEqual(warnings, [
      `the key ${key} is ignored: checks of type command are run only by kvorum agent`,
    ]);
  });

  test("a TTL check follows heartbeats, which write only when the state changes", async (t) => {
    const { registry, etcd, isListed, untilReason } = await startCatalog(t);
    const checks = [{ type: "ttl", ttlSeconds: 600 }] as const;
    const registration = await registry.register("web", { address: "a:1" }, { id: "a", checks });
    await untilReason(/no heartbeat in the last 600 s/);
    await registration.beat();
    await until(isListed);
    const { revision } = await etcd.list({});
    for (let count = 0; count < 5; count++) await registration.beat({ reason: `beat ${count}` });
    assert.equal((await etcd.list({})).revision, revision);
    await registration.beat({ state: "critical", reason: "no database" });
    await untilReason(/check ttl is critical: no database/);
    await registration.beat();
    await until(isListed);
    await etcd.revoke((await etcd.entry("kvorum/catalog/services/web/a/beat/ttl"))!.lease!);
    await until(async () => !(await isListed()));
    await assert.rejects(registration.beat({ check: "x" }), /has no TTL check "x"/);
  });

  test("a drain takes effect immediately and survives the loss of the lease", async (t) => {
    const { registry, etcd, isListed, untilReason } = await startCatalog(t);
    const options = { id: "a", checks: [], ttlSeconds: 3 };
    const registration = await registry.register("web", { address: "a:1" }, options);
    assert.equal(await isListed(), true);
    await registration.drain("upgrade");
    assert.equal(await isListed(), false);
    await etcd.revoke((await etcd.entry("kvorum/catalog/services/web/a/definition"))!.lease!);
    await untilReason(/^drained: upgrade$/);
    assert.equal(await isListed(), false);
  });

  test("a definition without a lease is deleted after deregisterAfterMs", async (t) => {
    const { api, etcd } = await startCatalog(t);
    const target = await startTarget(t);
    target.status = 503;
    const body = { address: target.address, checks: [http], deregisterAfterMs: 1 };
    assert.equal((await api.send("PUT /services/web/a", { body })).status, 200);
    await until(async () => (await etcd.count({ prefix: "kvorum/catalog/services/" })) === 0);
  });

  test("a dead instance is unlisted while the NOSPACE alarm is raised", async (t) => {
    const { registry, etcd, isListed } = await startCatalog(t);
    const target = await startTarget(t);
    await registry.register("web", { address: target.address }, { checks: [http] });
    await until(isListed);
    const memberID = (await etcd.raw.maintenance.status()).header!.memberId;
    await etcd.raw.maintenance.alarm({ action: "ACTIVATE", alarm: "NOSPACE", memberID });
    target.status = 500;
    await until(async () => !(await isListed()));
  });

  test("a checker whose key is deleted registers again", async (t) => {
    const { etcd, url } = await startCatalog(t);
    await etcd.deleteAll({ prefix: "kvorum/catalog/checkers/" });
    const metrics = async () => await (await fetch(`${url}/metrics`)).text();
    await until(async () => (await etcd.count({ prefix: "kvorum/catalog/checkers/" })) === 1);
    await until(async () => /^kvorum_catalog_checkers 1$/m.test(await metrics()));
  });

  test("registration fails early without a checker, the right prefix or both permissions", async (t) => {
    const instance = { address: "a:1" };
    const plain = await startTestMember(t);
    await assert.rejects(
      new ServiceRegistry(plain.etcd).register("web", instance, { checks: [http] }),
      {
        name: "CatalogError",
        message: /start one with --enable-catalog and --health-check-allow/,
      },
    );
    assert.deepEqual(await plain.etcd.leases(), []);

    const { etcd, url } = await startCatalog(t, "127.0.0.1", ["--catalog-prefix=alice/"]);
    await assert.rejects(
      new ServiceRegistry(etcd).register("web", instance, { checks: [http] }),
      /--catalog-prefix is "alice\/"/,
    );
    await etcd.auth.addRole("owner");
    await etcd.auth.grantPermission("owner", "read and write", {
      prefix: "kvorum/catalog/services/web/",
    });
    await etcd.auth.grantPermission("owner", "read", { prefix: "alice/" });
    await etcd.auth.addUser("bob", "pw");
    await etcd.auth.grantRole("bob", "owner");
    await enableAuth(etcd);
    using bob = new Etcd({ endpoints: url, user: "bob", password: "pw" });
    await assert.rejects(
      new ServiceRegistry(bob, "alice/").register("web", instance, { checks: [http] }),
      {
        code: "PermissionDenied",
      },
    );
  });
});

test("invalid flags prevent startup", () => {
  const cases = [
    [["--health-check-allow=10.0.0.0/8"], /needs --enable-catalog/],
    [["--enable-catalog", "--health-check-allow=example.com"], /not an IP address or network/],
    [["--catalog-prefix=services"], /must end with a slash/],
    [["--catalog-prefix=kvorum/"], /overlaps/],
    [["--datacenter=EU.west"], /lowercase DNS label/],
  ] as const;
  for (const [flags, message] of cases) {
    const { decision, output } = decide({ flags });
    assert.equal(decision.action, "exit");
    assert.match(output.join(""), message);
  }
});
