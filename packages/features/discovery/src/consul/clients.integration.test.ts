/** Unmodified Consul clients. Everything stays on loopback. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { freePorts, PeerProcess, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { startBackend, startWithChecker } from "./testing/consul-member.ts";

const httpCheck = (port: number) => ({ HTTP: `http://127.0.0.1:${port}/health`, Interval: "1s" });

test("npm consul registers, reports health, discovers, and watches a key", async (t) => {
  const { port } = await startWithChecker(t);
  const require = createRequire(import.meta.url);
  const Consul = require("consul");
  const consul = new Consul({ host: "127.0.0.1", port });
  t.after(() => consul.destroy());
  const passing = async () =>
    (await consul.health.service({ service: "web", passing: true, tag: "v2" })).length;
  const check = {
    name: "alive",
    checkid: "alive",
    ttl: "10m",
    deregistercriticalserviceafter: "1h",
  };
  await consul.agent.service.register({
    name: "web",
    id: "w1",
    port: 80,
    tags: ["v2"],
    meta: { zone: "a" },
    check,
  });
  assert.equal(await passing(), 0);
  await consul.agent.check.pass({ id: "alive", note: "up" });
  assert.equal(await passing(), 1);
  assert.deepEqual((await consul.agent.service.list()).w1.Meta, { zone: "a" });
  assert.deepEqual(await consul.catalog.service.list(), { web: ["v2"] });
  await consul.agent.service.maintenance({ id: "w1", enable: true, reason: "deploy" });
  assert.equal(await passing(), 0);
  await consul.agent.service.deregister("w1");
  assert.deepEqual(await consul.catalog.service.nodes("web"), []);

  assert.equal(await consul.kv.set("app/color", "red"), true);
  const watch = consul.watch({ method: consul.kv.get, options: { key: "app/color" } });
  t.after(() => watch.end());
  assert.equal((await once(watch, "change"))[0].Value, "red");
  const changed = once(watch, "change");
  await consul.kv.set("app/color", "blue");
  assert.equal((await changed)[0].Value, "blue");
  assert.deepEqual(await consul.kv.keys("app/"), ["app/color"]);
  const { ID: acquire } = await consul.session.create({ ttl: "60s" });
  assert.equal(await consul.kv.set({ key: "app/lock", value: "", acquire }), true);
  await assert.rejects(consul.event.list(), /not implemented/);
  watch.end();
});

test("Traefik routes only to healthy instances", { skip: skipWithout("traefik") }, async (t) => {
  const { output, port, register } = await startWithChecker(t);
  const [a, b] = await Promise.all([startBackend(t, "a"), startBackend(t, "b")]);
  const Tags = ["traefik.http.routers.web.rule=PathPrefix(`/`)"];
  for (const [ID, backend] of Object.entries({ a, b })) {
    await register({ ID, Name: "web", Port: backend.port, Tags, Check: httpCheck(backend.port) });
  }
  const [entryPort] = await freePorts(1);
  // With watch enabled, Traefik does not poll, so it depends on blocking queries.
  const traefik = new PeerProcess("traefik", [
    "--global.checkNewVersion=false",
    "--global.sendAnonymousUsage=false",
    `--entryPoints.web.address=127.0.0.1:${entryPort}`,
    `--providers.consulCatalog.endpoint.address=127.0.0.1:${port}`,
    "--providers.consulCatalog.watch=true",
    "--providers.consulCatalog.refreshInterval=1h",
    "--providers.providersThrottleDuration=10ms",
  ]);
  t.after(() => traefik.stop());
  const routesTo = (expected: string) =>
    traefik.eventually(async () => {
      const seen = new Set<string>();
      for (let count = 0; count < 10; count++)
        seen.add(await (await fetch(`http://127.0.0.1:${entryPort}/`)).text());
      assert.equal([...seen].sort().join(), expected);
    });
  await routesTo("a,b");
  // The backend still serves requests, so only its health check can take it out of rotation.
  b.isHealthy = false;
  await routesTo("a");
  b.isHealthy = true;
  await routesTo("a,b");
  assert.doesNotMatch(output.join(""), /rejected a request/);
});

test("Prometheus finds its targets with consul_sd", {
  skip: skipWithout("prometheus"),
}, async (t) => {
  const { ok, output, port, register } = await startWithChecker(t);
  const backend = await startBackend(t, "metric 1\n");
  await register({
    ID: "w1",
    Name: "web",
    Port: backend.port,
    Tags: ["v2"],
    Meta: { zone: "a" },
    Check: httpCheck(backend.port),
  });
  await until(async () => (await ok("GET health/service/web?passing")).json.length === 1);
  const directory = TemporaryDirectory.create({ name: "prometheus" });
  const config = join(directory.path, "prometheus.yml");
  const discovery = { server: `127.0.0.1:${port}`, refresh_interval: "100ms" };
  writeFileSync(
    config,
    JSON.stringify({ scrape_configs: [{ job_name: "consul", consul_sd_configs: [discovery] }] }),
  );
  const [webPort] = await freePorts(1);
  const prometheus = new PeerProcess("prometheus", [
    `--config.file=${config}`,
    `--storage.tsdb.path=${join(directory.path, "data")}`,
    `--web.listen-address=127.0.0.1:${webPort}`,
  ]);
  t.after(async () => {
    await prometheus.stop();
    directory.remove();
  });
  const labels = await prometheus.eventually(async () => {
    const response = await fetch(`http://127.0.0.1:${webPort}/api/v1/targets`);
    const { data } = (await response.json()) as {
      data: { activeTargets: { discoveredLabels: Record<string, string> }[] };
    };
    assert.equal(data.activeTargets.length, 1);
    return data.activeTargets[0]!.discoveredLabels;
  });
  const names = ["service", "service_id", "tags", "health", "dc", "service_metadata_zone"];
  assert.deepEqual(
    names.map((name) => labels[`__meta_consul_${name}`]),
    ["web", "w1", ",v2,", "passing", "dc1", "a"],
  );
  assert.equal(labels["__address__"], `127.0.0.1:${backend.port}`);
  assert.doesNotMatch(output.join(""), /rejected a request/);
});
