/** Compares with a real Consul what the differential test does not generate: probes and bad input. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { skipWithout, startConsul } from "@kvorum/testkit";
import { sendTo, startBackend, startWithChecker } from "./testing/consul-member.ts";
import { comparable } from "./testing/differences.ts";

test("the same requests give equivalent responses", { skip: skipWithout("consul") }, async (t) => {
  const [kvorum, consul, backend] = await Promise.all([
    startWithChecker(t),
    startConsul(),
    startBackend(t, "b"),
  ]);
  t.after(() => consul.process.stop());
  const both = (line: string, body?: string | object) =>
    Promise.all([sendTo(kvorum.consulUrl, line, { body }), sendTo(consul.url, line, { body })]);
  const same = async (line: string, body?: string | object) => {
    const [ours, theirs] = await both(line, body);
    const [actual, expected] = comparable(line, ours, theirs);
    assert.deepEqual(actual, expected, line);
  };
  // Consul's agent copies its state to the catalog in the background, and both servers run their
  // probes in the background.
  const sameReads = async () => {
    for (const path of [
      "agent/services",
      "agent/checks",
      "catalog/services",
      "catalog/nodes",
      "catalog/node/127.0.0.1",

      "catalog/service/web",
      "catalog/service/web?tag=B",
      "health/checks/web",
      "health/checks/db",

      "health/service/web",
      "health/service/web?passing",
      "health/service/web?tag=a&tag=b",
      "health/service/db?passing=true",
      "health/state/any",
      "health/state/critical",
      "health/state/warning",
    ]) {
      await consul.process.eventually(() => same(`GET ${path}`));
    }
  };

  const register = "PUT agent/service/register";
  const target = `127.0.0.1:${backend.port}`;
  const w1 = {
    ID: "w1",
    Name: "web",
    Address: "10.0.0.1",
    Port: 80,
    Tags: ["a", "b"],
    Meta: { zone: "z" },
  };
  await same(register, {
    ...w1,
    Weights: { Passing: 5, Warning: 2 },
    Check: { TTL: "10m", Notes: "n" },
  });
  await same(register, {
    id: "w2",
    name: "web",
    address: "web.example",
    tags: ["a"],
    check: { ttl: "10m", status: "passing" },
  });
  await same(register, {
    Name: "db",
    Address: "127.0.0.1",
    Checks: [
      { HTTP: `http://${target}/health`, Interval: "1s" },
      { TCP: target, Interval: "1s" },
      { CheckID: "own", Name: "Own", TTL: "10m" },
    ],
  });
  await sameReads();
  await same("PUT agent/check/pass/service%3Aw1?note=fine");
  await same("PUT agent/check/warn/service:w2?note=slow");
  await same("PUT agent/check/update/own", { Status: "passing", Output: "done" });
  await sameReads();
  backend.isHealthy = false;
  await same("PUT agent/check/register", { Name: "extra", ServiceID: "w2", TTL: "10m" });
  await same("PUT agent/service/maintenance/w1?enable=true&reason=deploy");
  await same("PUT agent/service/maintenance/w2?enable=true");
  await same("PUT agent/check/fail/own");
  await consul.process.eventually(async () =>
    assert.equal((await kvorum.ok("GET agent/checks")).json["service:db:1"].Status, "critical"),
  );
  await sameReads();
  await same("PUT agent/service/maintenance/w1?enable=false");
  await same("PUT agent/check/deregister/extra");
  await same("PUT agent/service/deregister/db");
  await same(register, { ...w1, Port: 81 });
  await sameReads();
  await same(`${register}?replace-existing-checks=true`, w1);
  await sameReads();

  for (const line of [
    "GET kv/a",
    "GET kv/?keys",
    "GET kv/?recurse",
    "GET kv/",
    "PUT kv/",
    "DELETE kv/",

    "PUT kv/a/b one",
    "PUT kv/a/c/d two",
    "PUT kv/a/empty",
    "PUT kv/ab three",
    "PUT kv/z?flags=0 four",

    "GET kv/a",
    "GET kv/a/b",
    "GET kv/a/b?raw",
    "GET kv/a/empty",
    "GET kv/a?recurse",
    "GET kv/a/?recurse=false",

    "GET kv/?keys",
    "GET kv/?keys&separator=/",
    "GET kv/a/?keys&separator=/",
    "GET kv/a/?keys&seperator=/",
    "GET kv/a/?recurse&separator=/&cas=x&filter=x",
    "GET kv/x?keys",
    "GET kv/a/b?stale",

    "PUT kv/a/b?cas=0 five",
    "PUT kv/new?cas=0 six",
    "PUT kv/new?cas=999999 seven",
    "DELETE kv/new?cas=0",
    "DELETE kv/x?cas=5",

    "DELETE kv/z",
    "DELETE kv/a/?recurse",
    "GET kv/?recurse",
    "GET kv/ab?index=1",
    "GET kv/ab?index=999999&wait=10ms",

    "GET catalog/datacenters",
    "GET catalog/node/none",

    "GET health/service/none",
    "GET catalog/service/none",
    "GET catalog/service/web?recurse&passing",
    "GET health/checks/web?tag=none",
    "GET catalog/node/127.0.0.1?node-meta=a:b",
    "GET agent/services?dc=none&stale&consistent",
    "GET health/service/web?near=_agent&stale",

    "GET catalog/services?dc=none",
    "GET kv/a?dc=none",
    "PUT kv/dc?datacenter=dc1 one",
    "GET kv/dc",
    "DELETE kv/dc?datacenter=dc1",
    "PUT kv/dc?dc=none",
    "GET kv/dc",
    "PUT agent/check/pass/service:w2?datacenter=none",
    "PUT agent/check/pass/service:w2?dc=none",
    "GET catalog/services?index=x",
    "GET catalog/services?wait=1",

    "GET catalog/service/",
    "GET health/service/web?passing=x",
    "GET agent/service/register",
    "PUT agent/service/maintenance/w1",
    `${register} {"ID":"x"}`,
    'PUT agent/check/update/service:w2 {"Status":"x"}',
  ]) {
    await same(line, line.split(" ")[2]);
  }

  const Service = { Service: "Orders", Address: "10.0.0.2", Tags: ["Blue"] };
  await same("PUT catalog/register", {
    Node: "Db1",
    Address: "10.0.0.2",
    Service,
    Check: { Name: "up" },
  });
  for (const path of [
    "catalog/service/orders?tag=BLUE",
    "health/service/ORDERS",
    "health/checks/WEB",
    "catalog/node/db1",
    "catalog/node-services/db1",
    "health/node/DB1",
    "agent/health/service/name/WEB",
  ])
    await same(`GET ${path}`);
  await both("PUT session/create", { Node: "Db1", Checks: [], NodeChecks: [] });
  for (const { json } of await both("GET session/node/db1")) assert.equal(json.length, 1);

  const printable = String.fromCharCode(...Array.from({ length: 95 }, (_, at) => 32 + at));
  for (const Node of ["rack/1", "rack%2F1", "rack/1/drain", `é${printable}`]) {
    const name = encodeURIComponent(Node);
    await same("PUT catalog/register", {
      Node,
      Address: "10.0.0.2",
      Service: { ...Service, ID: "a/b@c%40" },
      Check: { Name: "up", Status: "passing" },
    });
    await both("PUT session/create?datacenter=dc1", { Node, Checks: ["up"], NodeChecks: ["up"] });
    for (const { json } of await both(`GET session/node/${name}`)) assert.equal(json[0].Node, Node);
    for (const path of ["catalog/node", "health/node"]) await same(`GET ${path}/${name}`);
  }
  await same("PUT catalog/deregister", { Node: "rack/1" });
  for (const path of ["catalog/nodes", "health/service/Orders", "health/node/rack/1"])
    await same(`GET ${path}`);

  for (const line of ["GET status/leader", "GET status/peers"])
    for (const { text } of await both(line)) assert.match(text, /^\[?\s*"[\w.]+:\d+"\s*]?\s*$/);
  const [ours, theirs] = await both("GET agent/self");
  for (const { json } of [ours, theirs]) assert.match(json.Config.Version, /^1\.\d+\.\d+/);
  for (const field of Object.keys(theirs.json.Config))
    assert.ok(field in ours.json.Config || /BuildDate|BindAddr/.test(field), field);
  const { Name, Addr, Port, Tags } = theirs.json.Member;
  for (const member of [ours.json.Member, (await kvorum.ok("GET agent/members")).json[0]]) {
    assert.deepEqual(Object.keys(member), Object.keys(theirs.json.Member));
    assert.deepEqual({ ...member, Name, Addr, Port, Tags }, theirs.json.Member);
  }
  await same("GET agent/service/w1");
  for (const field of ["Datacenter", "NodeName"])
    assert.equal(ours.json.Config[field], theirs.json.Config[field]);
  for (const line of [
    "PUT agent/service/maintenance/none?enable=true",
    `${register} {"Name":"x","Typo":1}`,
    "GET kv/a?stale&consistent",
  ]) {
    const [ourError, theirError] = await both(line, line.split(" ")[2]);
    assert.ok(ourError.status >= 400);
    assert.equal(ourError.status, theirError.status, line);
  }
});
