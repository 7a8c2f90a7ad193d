import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { type TestContext, test } from "node:test";
import { assertFeature } from "@kvorum/base";
import { until } from "@kvorum/base/testing";
import { CatalogView } from "@kvorum/catalog";
import { freePorts } from "@kvorum/testkit";
import { MultiMap } from "../member/multi-map.ts";
import { startWithChecker } from "./testing/consul-member.ts";

async function start(t: TestContext) {
  const address = `127.0.0.1:${await freePorts(1)}`;
  const member = await startWithChecker(t, [
    "--enable-plain-api",
    `--listen-dns-urls=udp://${address}`,
  ]);
  await member.register({ Name: "web", Address: "127.0.0.2", Port: 80 });
  const resolver = new Resolver();
  resolver.setServers([address]);
  const resolve = () =>
    resolver.resolve4("web.service.kvorum.internal").then(String, ({ code }) => code);
  await until(async () => (await resolve()) === "127.0.0.2");
  const stopped = async () => {
    await until(() =>
      member.output.join("").includes("extension stopped after a failed assertion"),
    );
    const page = await (await fetch(`${member.url}/metrics`)).text();
    return page.match(/(?<=^kvorum_extension_stopped\{extension=")\w+(?="} 1$)/gm)?.sort();
  };
  return { ...member, resolve, stopped };
}

test("a failed assertion about sessions stops only the Consul API", async (t) => {
  const { blocked, etcd, resolve, send, stopped } = await start(t);
  const waiting = send(`GET kv/a?index=${(await send("GET kv/a")).index}`);
  await blocked(1);
  t.mock.method(MultiMap.prototype, "update", () => {}, { times: 1 });
  await send("PUT session/create");
  assert.deepEqual(await stopped(), ["consul"]);
  assert.equal((await waiting).status, 503);
  await assert.rejects(send("GET session/list"), { code: "ECONNREFUSED" });
  await etcd.deleteAll({ prefix: "services/" });
  await etcd.deleteAll({ prefix: "kvorum/catalog/services/" });
  await until(async () => (await resolve()) === "ENOTFOUND");
});

test("a failed assertion in the catalog stops everything that serves it", async (t) => {
  const { etcd, resolve, stopped, url } = await start(t);
  t.mock.method(CatalogView.prototype, "apply", () => assertFeature(false, "injected"));
  await etcd.put("services/db/1", "127.0.0.3:80");
  assert.deepEqual(await stopped(), ["catalog", "consul", "dns"]);
  assert.equal(await resolve(), "ESERVFAIL");
  assert.equal((await fetch(`${url}/api/v1/services`)).status, 503);
  assert.equal((await fetch(`${url}/api/v1/keys/services/db/1`)).status, 200);
  await until(async () => (await etcd.count({ prefix: "kvorum/catalog/checkers/" })) === 0);
});
