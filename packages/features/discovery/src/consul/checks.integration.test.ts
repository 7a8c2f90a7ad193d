/** Consul's rules for checks that the differential test cannot compare, because they involve probes or time. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { startTarget } from "../testing/check-target.ts";
import { startWithChecker } from "./testing/consul-member.ts";

const KEYS = "kvorum/catalog/services/web/web@127.0.0.1/";

test("DeregisterCriticalServiceAfter is at least a minute, and registering again restarts it", async (t) => {
  const { etcd, register } = await startWithChecker(t);
  const service = { Name: "web", Check: { TTL: "10m", DeregisterCriticalServiceAfter: "5s" } };
  await register(service);
  const read = async (key: string) => JSON.parse((await etcd.get(KEYS + key)) ?? "null");
  assert.equal((await read("definition")).checks[0].deregisterAfterMs, 60_000);
  await until(async () => (await read("health")) !== null);
  const { sinceMs } = (await read("health")).checks[0];
  await until(() => Date.now() > sinceMs);
  await register(service);
  assert.ok((await read("health")).checks[0].sinceMs > sinceMs);
});

test("a check whose settings change stays listed, and a new TTL takes effect", async (t) => {
  const { etcd, ok, register } = await startWithChecker(t);
  const target = await startTarget(t);
  const service = (TTL: string, Interval: string) => ({
    Name: "web",
    Checks: [{ TTL }, { HTTP: `http://${target.address}/`, Interval }],
  });
  const listing = () => etcd.entry("services/web/web@127.0.0.1");
  await register(service("10m", "1h"));
  await ok("PUT agent/check/pass/service:web:1");
  await until(async () => (await listing()) !== null);
  const { createRevision } = (await listing())!;
  await register(service("720h", "2h"));
  assert.equal((await listing())?.createRevision, createRevision);
  const { lease } = (await etcd.entry(`${KEYS}beat/service:web:1`))!;
  assert.equal((await etcd.timeToLive(lease!))?.ttlSeconds, 720 * 3600);
});

test("a check of localhost probes the client's host", {
  skip: process.platform !== "linux" && "needs several loopback addresses",
}, async (t) => {
  const { ok, register } = await startWithChecker(t);
  const target = await startTarget(t);
  const from = { from: "127.0.0.9" };
  const Checks = [
    { HTTP: `http://localhost:${target.port}/` },
    { TCP: `:${target.port}` },
    { GRPC: target.address },
  ].map((check) => ({ ...check, Interval: "1s" }));
  await register({ Name: "web", Checks }, from);
  await until(async () => {
    const checks = Object.values<{ Output: string }>((await ok("GET agent/checks", from)).json);
    return checks.every(({ Output }) => Output.includes(`127.0.0.9:${target.port} is not in`));
  });
  assert.equal(target.connections, 0);
});

test("the credentials of a check reach its target, but not the definition or another target", async (t) => {
  const { etcd, ok, register } = await startWithChecker(t);
  const [target, other] = [await startTarget(t), await startTarget(t)];
  const Check = {
    HTTP: `http://${target.address}/health?key=s3cret`,
    Method: "POST",
    Body: "s3cret",
    Header: { Authorization: ["Bearer s3cret"] },
    Interval: "1s",
  };
  await register({ Name: "web", Check });
  await ok("PUT agent/check/register", { body: { Name: "c", ServiceID: "web", TTL: "1h" } });
  await ok("PUT agent/service/maintenance/web?enable=true");
  const definition = (await etcd.get(`${KEYS}definition`))!;
  await etcd.put(`${KEYS}definition`, definition.replace(target.address, other.address));
  const count = target.requests.length;
  await until(() => target.requests.length > count + 1);
  const { method, url, headers } = target.requests.at(-1)!;
  assert.deepEqual(
    [method, url, headers.authorization, headers["content-length"], other.connections],
    ["POST", "/health?key=s3cret", "Bearer s3cret", "6", 0],
  );
  for (const { value } of await etcd.getAll({ prefix: "kvorum/catalog/" }))
    assert.doesNotMatch(value, /s3cret/);
  await ok("PUT agent/service/deregister/web");
  assert.equal(await etcd.count({ prefix: "kvorum/catalog-secrets/" }), 0);
});

test("a probed check of a node, and its maintenance, unlist the node's instances", async (t) => {
  const { etcd, ok, register } = await startWithChecker(t);
  const target = await startTarget(t);
  const untilListed = (count: number) =>
    until(async () => (await etcd.count({ prefix: "services/" })) === count);
  await register({ Name: "web" });
  target.status = 500;
  await ok("PUT agent/check/register", {
    body: { Name: "host", HTTP: `http://${target.address}/`, Interval: "1s" },
  });
  await untilListed(0);
  target.status = 200;
  await untilListed(1);
  await ok("PUT agent/maintenance?enable=true");
  assert.equal(await etcd.count({ prefix: "services/" }), 0);
  await ok("PUT agent/maintenance?enable=false");
  assert.equal(await etcd.count({ prefix: "services/" }), 1);
});

test("a new TTL check that is passing never unlists its service", async (t) => {
  const { etcd, ok, register } = await startWithChecker(t);
  const createRevision = async () =>
    (await etcd.entry("services/web/web@127.0.0.1"))?.createRevision;
  await register({ Name: "web" });
  const before = await createRevision();
  assert.notEqual(before, undefined);
  for (const [Name, ServiceID] of [
    ["service", "web"],
    ["host", ""],
  ]) {
    await ok("PUT agent/check/register", {
      body: { Name, ServiceID, TTL: "1h", Status: "passing" },
    });
    assert.equal(await createRevision(), before, Name);
  }
  const { lease } = (await etcd.entry(`${KEYS}beat/service`))!;
  assert.equal((await etcd.timeToLive(lease!))?.ttlSeconds, 3600);
});

test("a password in a check's URL is sent to the target, and appears in no response or log", async (t) => {
  const { etcd, ok, output, register, send } = await startWithChecker(t);
  const target = await startTarget(t);
  const service = (HTTP: string) => ({ Name: "web", Check: { HTTP, Interval: "1s" } });
  await register(service(`http://monitor:s3cr%40t%E4%@${target.address}/up`));
  await until(async () => (await ok("GET health/service/web?passing")).json.length === 1);
  const encoded = btoa("monitor:s3cr@t\xe4%");
  assert.equal(target.requests[0]!.headers.authorization, `Basic ${encoded}`);

  const texts = (await etcd.getAll({ prefix: "kvorum/catalog/" })).map(({ value }) => value);
  for (const path of [
    "agent/checks",
    "agent/service/web",
    "health/service/web",
    "health/state/any",
  ])
    texts.push((await ok(`GET ${path}`)).text);
  for (const url of ["http://monitor:s3cret@[", "ftp://monitor:s3cret@a/", "monitor:s3cret@a/"]) {
    const { status, text } = await send("PUT agent/service/register", { body: service(url) });
    assert.equal(status, 400, url);
    texts.push(text);
  }
  assert.doesNotMatch([...texts, ...output].join(), new RegExp(`s3cr|${encoded}`));
});
