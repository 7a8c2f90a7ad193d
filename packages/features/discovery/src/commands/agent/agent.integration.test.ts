import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { describe, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { startCatalogCluster } from "../../testing/catalog-cluster.ts";

const FAST = {
  interval: "1s",
  timeout: "60s",
  failuresBeforeCritical: 1,
  successesBeforePassing: 1,
};
const LISTING = "services/web/n1";
const DEFINITION = "kvorum/catalog/services/web/n1/definition";

/** A check whose exit status is the content of a file. */
const exitWith = (path: string) => ({ type: "command", command: `exit $(cat '${path}')`, ...FAST });

function config(hostChecks: readonly object[], checks: readonly object[]): string {
  const services = [{ name: "web", port: 80, checks }];
  return JSON.stringify({ node: "n1", address: "10.0.0.7", checks: hostChecks, services });
}

describe("kvorum agent", { concurrency: true }, () => {
  test("checks its host and its services without any member's help", async (t) => {
    const { start, file, keys, succeed } = await startCatalogCluster(t);
    const [host, service] = [file("host", "0"), file("service", "0")];
    const text = `\uFEFF${config([exitWith(host)], [exitWith(service)])}\r\n`;
    const running = start("agent", "--config", file("agent.json", Buffer.from(text, "utf16le")));
    const untilListed = (count: number) =>
      until(async () => (await keys(LISTING)).length === count);
    await untilListed(1);
    writeFileSync(service, "2");
    await untilListed(0);
    assert.match(await succeed("service show web"), /check command is critical: exit status 2/);
    writeFileSync(service, "0");
    await untilListed(1);
    writeFileSync(host, "2");
    await untilListed(0);
    assert.match(await succeed("service show web"), /check command of node n1 is critical/);
    assert.match(await succeed("node list"), /^n1 +10.0.0.7 +yes +critical +0\/1$/m);
    assert.equal((await running.stop()).exit, 0);
    assert.deepEqual(await keys(""), []);
  });

  test("holds back a flapping instance only while another host has a listed one", async (t) => {
    const { start, file, etcd } = await startCatalogCluster(t);
    const status = file("status", "2");
    await etcd.put("services/web/n2", "10.0.0.8:80");
    start("agent", "--config", file("agent.json", config([], [exitWith(status)])));
    const key = "kvorum/catalog/services/web/n1/health";
    const health = async () => JSON.parse((await etcd.get(key)) ?? "{}");
    await until(async () => (await health()).checks?.[0].state === "critical");
    // With this history, the next recovery is held for minutes.
    const changesMs = Array(16).fill(Date.now());
    const { lease } = (await etcd.entry(key))!;
    await etcd.put(key, JSON.stringify({ ...(await health()), changesMs }), { lease: lease! });
    writeFileSync(status, "0");
    await until(async () => (await health()).checks[0].state === "passing");
    assert.equal(await etcd.get(LISTING), null);
    await etcd.delete("services/web/n2");
    await until(async () => (await etcd.get(LISTING)) !== null);
  });

  test("never runs a command from a key, and restores its definition", async (t) => {
    const { start, file, etcd } = await startCatalogCluster(t, { "enable-catalog": true });
    const status = file("status", "0");
    start("agent", "--config", file("agent.json", config([], [exitWith(status)])));
    await until(async () => (await etcd.get(LISTING)) !== null);
    const { value, lease } = (await etcd.entry(DEFINITION))!;
    const marker = `${status}.ran`;
    const checks = ["command", "other"].map((id) => ({
      id,
      type: "command",
      command: ["touch", marker],
    }));
    await etcd.put(DEFINITION, JSON.stringify({ ...JSON.parse(value), checks }), { lease: lease! });
    await until(async () => (await etcd.get(DEFINITION)) === value);
    await until(async () => (await etcd.get(LISTING)) !== null);
    assert.equal(existsSync(marker), false);
  });

  test("a second agent takes over without unlisting, and the first one exits", async (t) => {
    const { start, file, etcd } = await startCatalogCluster(t);
    const path = file("agent.json", config([], [exitWith(file("status", "0"))]));
    const first = start("agent", "--config", path);
    await until(async () => (await etcd.get(LISTING)) !== null);
    const before = (await etcd.entry(LISTING))!;
    start("agent", "--config", path);
    const { exit, stderr } = await first.done;
    assert.equal(exit, 1);
    assert.match(stderr, /another agent has taken over the node name n1/);
    await until(async () => (await etcd.entry(LISTING))?.lease !== before.lease);
    assert.equal((await etcd.entry(LISTING))?.createRevision, before.createRevision);
  });

  test("a replaced agent leaves its services registered for a slow successor", async (t) => {
    const { start, file, etcd, server } = await startCatalogCluster(t);
    const first = start("agent", "--config", file("agent.json", config([], [])));
    await until(async () => (await etcd.get(LISTING)) !== null);
    const lease = await etcd.lease(600);
    await etcd.put("kvorum/catalog/nodes/n1", '{"address":"10.0.0.7"}', { lease });
    assert.equal((await first.done).exit, 1);
    assert.notEqual(await etcd.get(LISTING), null);
    await server.advance(16_000);
    await until(async () => (await etcd.get(LISTING)) === null);
  });

  test("registers again if a restore brings back the node's key from an earlier run", async (t) => {
    const { start, file, etcd } = await startCatalogCluster(t);
    const running = start("agent", "--config", file("agent.json", config([], [])));
    await until(() => running.terminal.stderr.includes("registered with address"));
    const key = "kvorum/catalog/nodes/n1";
    const { value, lease } = (await etcd.entry(key))!;
    const earlier = await etcd.lease(600);
    // Both requests are sent together, so they are applied before the agent has reacted to the first.
    await Promise.all([etcd.put(key, value, { lease: earlier }), etcd.revoke(lease!)]);
    await until(async () => (await etcd.entry(LISTING)) !== null);
    assert.notEqual((await etcd.entry(key))?.lease, earlier.id);
    assert.equal((await running.stop()).exit, 0);
  });

  test("imports listings, hands over to a standby, and lets the copies expire in an outage", async (t) => {
    const local = await startCatalogCluster(t);
    const remote = await startCatalogCluster(t, {
      "enable-catalog": true,
      "catalog-prefix": "/s/",
    });
    const puts = Array.from({ length: 150 }, (_, at) =>
      remote.etcd.put(`/s/db/${at}`, `10.1.0.1:${at + 1}`),
    );
    await Promise.all([...puts, remote.etcd.put("kvorum/catalog/remote/dc3/db/1", "a:1")]);
    await local.etcd.put("kvorum/catalog/remote/dc2/stale/1", "a:1");
    const untilCopies = (count: number) =>
      until(async () => (await local.keys("kvorum/catalog/remote/")).length === count);
    const first = local.start(`agent --import dc2=${remote.server.url}`);
    await until(() => first.terminal.stderr.includes("150 instances are up to date"));
    assert.match(
      await local.succeed("service list --datacenter dc2"),
      /^SERVICE.*\ndb +150\/150 .*\n\nOther/,
    );
    assert.match((await local.run("service unimport dc2")).stderr, /still imports dc2/);

    const copy = (await local.etcd.entry("kvorum/catalog/remote/dc2/db/1"))!;
    const standby = local.start(`agent --import dc2=${remote.server.url}`);
    await first.stop();
    await remote.etcd.delete("/s/db/0");
    await untilCopies(149);
    assert.equal((await local.etcd.entry(copy.key))?.revision, copy.revision);

    await remote.server.members[0]!.stop();
    await local.server.advance(601_000);
    await untilCopies(0);
    assert.match((await local.run("service show db --datacenter dc2")).stderr, /no current import/);
    await standby.stop();
    await local.succeed("service unimport dc2");
    assert.deepEqual(await local.keys(""), []);
  });
});
