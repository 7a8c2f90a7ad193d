import assert from "node:assert/strict";
import { test } from "node:test";
import { startWithChecker } from "./testing/consul-member.ts";

const registration = (Node: string, ID: string) => ({
  body: { Node, Address: "10.0.0.1", Service: { Service: "db", ID } },
});

test("a node with a slash has its own keys, and can be drained and removed", async (t) => {
  const { etcd, ok, url } = await startWithChecker(t);
  const keys = async () =>
    (await etcd.getAll({ prefix: "" })).map(({ key }) => key).filter((key) => key.includes("%2F"));
  await ok("PUT catalog/register", registration("a%2Fb", "1"));
  const before = await keys();
  assert.deepEqual(before, [
    "kvorum/catalog/nodes/a%2Fb",
    "kvorum/catalog/services/db/1@a%2Fb/definition",
    "services/db/1@a%2Fb",
  ]);
  await ok("PUT catalog/register", registration("a/b", "1"));
  assert.deepEqual(
    (await keys()).filter((key) => !before.includes(key)),
    [
      "kvorum/catalog/nodes//a%2Fb",
      "kvorum/catalog/services/db/1%%a%2Fb/definition",
      "services/db/1%%a%2Fb",
    ],
  );
  assert.ok((await fetch(`${url}/api/v1/nodes/a%2Fb/drain`, { method: "PUT" })).ok);
  const { json } = await ok("GET health/service/db?passing");
  assert.deepEqual([json.length, json[0].Node.Node], [1, "a%2Fb"]);
  await ok("PUT catalog/deregister", { body: { Node: "a/b" } });
  assert.deepEqual(await keys(), before);
});

test("a registration never replaces an instance of another node", async (t) => {
  const { ok, send } = await startWithChecker(t);
  await ok("PUT catalog/register", registration("c/", "a@b"));
  await ok("PUT catalog/register", registration("b@c/", "a"));
  await ok("PUT catalog/register", registration("c", "a@b"));
  assert.equal((await send("PUT catalog/register", registration("b@c", "a"))).status, 409);
  const { json } = await ok("GET catalog/service/db");
  assert.deepEqual(json.map(({ Node }: { Node: string }) => Node).sort(), ["b@c/", "c", "c/"]);
  assert.equal((await ok("GET catalog/node/b@c")).json, null);

  await ok("PUT catalog/register", registration("b@127.0.0.1", "a"));
  const body = { Name: "db", ID: "a@b" };
  assert.equal((await send("PUT agent/service/register", { body })).status, 409);
});

test("force-leave ends the drains of a host that has already left", async (t) => {
  const { etcd, ok, send } = await startWithChecker(t);
  const key = "kvorum/catalog/services/web/1/drain";
  await etcd.put(key, '{"owner":"o","drain":{},"node":"n"}');
  assert.equal((await send("PUT agent/force-leave/other")).status, 500);
  assert.notEqual(await etcd.get(key), null);
  await ok("PUT agent/force-leave/n");
  assert.equal(await etcd.get(key), null);
});
