import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { type Received, startWithChecker, startWithConsul } from "./testing/consul-member.ts";

interface Entry {
  Node: { ID: string; Node: string; Address: string };
  Service: { ID: string; Address: string; Port: number };
  Checks: { CheckID: string; Status: string }[];
}

const addresses = ({ json }: Received) =>
  (json as Entry[]).map(({ Service }) => `${Service.ID} ${Service.Address}:${Service.Port}`);
const checks = ({ json }: Received) =>
  (json as Entry[]).flatMap(({ Checks }) =>
    Checks.map(({ CheckID, Status }) => `${CheckID} ${Status}`),
  );
const skip = process.platform !== "linux" && "needs several loopback addresses";

test("clients on different hosts can use the same ID, and each sees only its own", {
  skip,
}, async (t) => {
  const { etcd, ok, register, send } = await startWithConsul(t);
  for (const from of ["127.0.0.2", "127.0.0.3"])
    await register({ id: "web-80", name: "web", port: 80 }, { from });
  const both = await ok("GET health/service/web");
  assert.deepEqual(addresses(both), ["web-80 127.0.0.2:80", "web-80 127.0.0.3:80"]);
  assert.notEqual(both.json[0].Node.ID, both.json[1].Node.ID);
  assert.equal(JSON.parse((await etcd.get("services/web/web-80@127.0.0.2"))!).Addr, "127.0.0.2:80");
  assert.deepEqual((await ok("GET agent/services")).json, {});
  assert.equal((await send("PUT agent/service/deregister/web-80")).status, 404);
  await ok("PUT agent/service/deregister/web-80", { from: "127.0.0.2" });
  assert.deepEqual(addresses(await ok("GET health/service/web")), ["web-80 127.0.0.3:80"]);
});

test("--consul-id-scope=cluster makes IDs global, but leaves other instances alone", {
  skip,
}, async (t) => {
  const { etcd, ok, register } = await startWithConsul(t, ["--consul-id-scope=cluster"]);
  await etcd.put("services/db/w", '{"address":"10.0.0.1:5432"}');
  await register({ ID: "w", Name: "web", Address: "10.0.0.7", Port: 80 }, { from: "127.0.0.2" });
  await register({ ID: "w", Name: "web", Address: "10.0.0.8", Port: 80 }, { from: "127.0.0.3" });
  assert.deepEqual(addresses(await ok("GET health/service/web")), ["w 10.0.0.8:80"]);
  await ok("PUT agent/service/deregister/w");
  assert.deepEqual((await ok("GET catalog/services")).json, { db: [] });
});

test("registering an ID under another name moves it", async (t) => {
  const { ok, register } = await startWithConsul(t);
  await register({ ID: "a", Name: "old" });
  await register({ ID: "a", Name: "new" });
  assert.deepEqual((await ok("GET catalog/services")).json, { new: [] });
});

test("TTL checks and maintenance control the listing, and an unchanged heartbeat writes nothing", async (t) => {
  const { etcd, ok, register, server } = await startWithChecker(t);
  const isListed = async () => (await etcd.get("services/web/web@127.0.0.1")) !== null;
  await register({ Name: "web", Port: 80, Check: { TTL: "10m" } });
  assert.equal(await isListed(), false);
  await ok("PUT agent/check/pass/service%3Aweb");
  await until(isListed);
  await until(
    async () =>
      (await etcd.get("kvorum/catalog/services/web/web@127.0.0.1/health"))?.includes("passing") ===
      true,
  );
  const { revision } = server.member.store;
  await ok("PUT agent/check/pass/service:web?note=again");
  await register({ Name: "web", Port: 80, Check: { TTL: "10m" } });
  assert.equal(server.member.store.revision, revision);
  await ok("PUT agent/service/maintenance/web?enable=true&reason=deploy");
  assert.equal(await isListed(), false);
  await ok("PUT agent/service/maintenance/web?enable=false");
  assert.equal(await isListed(), true);
});

test("checks that are registered concurrently are all kept", async (t) => {
  const { ok, register } = await startWithChecker(t);
  await register({ Name: "web" });
  const names = ["a", "b", "c", "d"];
  await Promise.all(
    names.map((Name) =>
      ok("PUT agent/check/register", { body: { Name, ServiceID: "web", TTL: "1m" } }),
    ),
  );
  assert.deepEqual(Object.keys((await ok("GET agent/checks")).json), names);
});

test("a blocking query returns only when its own result changes", async (t) => {
  const { blocked, ok, register } = await startWithChecker(t);
  await register({ Name: "web", Tags: ["v1"], Check: { TTL: "10m" } });
  const paths = [
    "catalog/services?",
    "catalog/nodes?",
    "health/service/web?tag=v2&",
    "health/service/db?",
  ];
  const before = await Promise.all(paths.map((path) => ok(`GET ${path}`)));
  const waiting = paths.map((path, at) => ok(`GET ${path}index=${before[at]!.index}`));
  const passing = ok(
    `GET health/service/web?passing&index=${(await ok("GET health/service/web?passing")).index}`,
  );
  await blocked(5);
  await ok("PUT agent/check/pass/service:web");
  assert.deepEqual(addresses(await passing), ["web 127.0.0.1:0"]);
  for (const [at, path] of paths.entries())
    assert.equal((await ok(`GET ${path}`)).index, before[at]!.index, path);
  await blocked(4);
  await register({ Name: "db" });
  assert.deepEqual((await waiting[0]!).json, { db: [], web: ["v1"] });
  assert.ok((await waiting[3]!).index > before[3]!.index);
  await register({ Name: "web", Tags: ["v2"] });
  assert.equal((await waiting[2]!).json.length, 1);
  await ok("PUT agent/service/deregister/web");
  await ok("PUT agent/service/deregister/db");
  assert.deepEqual((await waiting[1]!).json, []);
});

test("the index of catalog/services follows the instances, but not their health", async (t) => {
  const { ok, register } = await startWithChecker(t);
  const advances = async (change: () => Promise<unknown>): Promise<boolean> => {
    const before = await ok("GET catalog/services");
    await change();
    const after = await ok("GET catalog/services");
    assert.deepEqual(after.json, before.json);
    return after.index > before.index;
  };
  const web = { Name: "web", Port: 1, Check: { TTL: "10m" } };
  await register(web);
  assert.equal(await advances(() => ok("PUT agent/check/pass/service:web")), false);
  assert.equal(await advances(() => register(web)), false);
  assert.equal(await advances(() => register({ ...web, Port: 2 })), true);
  assert.equal(await advances(() => register({ Name: "web", ID: "second" })), true);
  assert.equal(await advances(() => ok("PUT agent/service/deregister/second")), true);
});

test("instances of other clients appear with their node's address, metadata and checks", async (t) => {
  const { etcd, ok } = await startWithConsul(t);
  const node = {
    address: "10.0.0.1",
    metadata: { rack: "r1" },
    checks: [{ id: "disk", state: "warning" }],
  };
  await etcd.put("kvorum/catalog/nodes/n1", JSON.stringify(node));
  await etcd.put(
    "kvorum/catalog/services/web/1/definition",
    '{"address":"10.0.0.7:80","node":"n1","checks":[{"type":"tcp"}]}',
  );
  await etcd.put("services/web/2", '{"address":"10.0.0.8:80"}');
  const all = await ok("GET health/service/web");
  assert.deepEqual(
    (all.json as Entry[]).map(({ Node }) => `${Node.Node} ${Node.Address}`),
    ["n1 10.0.0.1", "10.0.0.8 10.0.0.8"],
  );
  assert.deepEqual(checks(all), [
    "serfHealth passing",
    "disk warning",
    "service:1:tcp critical",
    "serfHealth passing",
  ]);
  assert.deepEqual(addresses(await ok("GET health/service/web?passing=1")), ["2 10.0.0.8:80"]);
  assert.deepEqual(addresses(await ok("GET health/service/web?node-meta=rack:r1")), [
    "1 10.0.0.7:80",
  ]);
});

test("an instance that is held back for flapping has a critical check", async (t) => {
  const { etcd, ok } = await startWithConsul(t);
  await etcd.put("kvorum/catalog/services/web/1/definition", '{"address":"10.0.0.7:80"}');
  await etcd.put("kvorum/catalog/services/web/1/health", '{"heldUntilMs":1}');
  assert.deepEqual(checks(await ok("GET health/service/web")), [
    "serfHealth passing",
    "_service_unlisted:1 critical",
  ]);
});

test("dc selects an imported data center until it lapses", async (t) => {
  const { blocked, etcd, ok, send } = await startWithConsul(t, ["--datacenter=east"]);
  await etcd.put("kvorum/catalog/imports/west", '{"order":0}');
  await etcd.put("kvorum/catalog/imports/west/live", "");
  await etcd.put(
    "kvorum/catalog/remote/west/web/w@10.2.0.1",
    '{"address":"10.2.0.1:80","node":"10.2.0.1"}',
  );
  const remote = await ok("GET health/service/web?dc=west&passing");
  assert.deepEqual(
    [addresses(remote), remote.json[0].Node.Datacenter],
    [["w 10.2.0.1:80"], "west"],
  );
  assert.deepEqual((await ok("GET catalog/datacenters")).json, ["east", "west"]);
  assert.deepEqual((await ok("GET health/service/web?dc=east")).json, []);
  assert.equal((await send("PUT kv/a?dc=west")).status, 400);
  const waiting = send(`GET health/service/web?dc=west&index=${remote.index}`);
  await blocked(1);
  await etcd.delete("kvorum/catalog/imports/west/live");
  assert.deepEqual([(await waiting).status, (await waiting).text], [500, "No path to datacenter"]);
});

test("unsupported and invalid requests get a clear error, are logged, and change nothing", async (t) => {
  const { etcd, output, send } = await startWithConsul(t);
  const service = (fields: object) =>
    ["PUT agent/service/register", { Name: "web", ...fields }] as const;
  const check = (fields: object) => service({ Check: { Interval: "1s", ...fields } });
  const cases = [
    [["GET query"], /^501 \/v1\/query is not implemented.*no prepared queries/],
    [["GET acl/tokens"], /^501 .*use etcd's users and roles/],
    [["GET health/connect/web"], /^501 .*no service mesh/],
    [["PUT event/fire/deploy"], /^501 .*no user events/],
    [["GET health/service/web?filter=a%3D%3Db"], /^400 .*Selector "a" is not valid/],
    [["GET catalog/services?ns=team"], /^400 .*"ns" is not supported/],
    [["PUT kv/a?acquire=1"], /^500 invalid session "1"/],
    [["PUT kv/a?acquire=1&cas=0"], /^400 Conflicting flags/],
    [["PUT session/create", { TTL: "1s" }], /^500 Invalid Session TTL/],
    [["PUT txn", [{ Node: { Verb: "get" } }]], /^400 .*"\[0].Node" is not supported/],
    [["PUT txn", "[".repeat(100_000)], /^400 Failed to parse body/],
    [
      ["PUT catalog/register", { Node: "n", Address: "a", Service: { Service: "s", Tags: [1] } }],
      /^400 tags/,
    ],
    [["PUT kv/a?flags=18446744073709551616"], /^400 Invalid flags/],
    [["PUT kv/a?cas="], /^400 Invalid cas/],
    [["PUT kv/a", "x".repeat(2 << 20)], /^413 /],
    [["GET health/state/sick"], /^400 Invalid check state/],
    [["PUT agent/service/register", "{"], /^400 the body is not valid JSON/],
    [service({ Connect: { SidecarService: {} } }), /^400 .*"Connect" is not supported/],
    [service({ Kind: "mesh-gateway" }), /^400 .*"Kind" is not supported/],
    [service({ Port: "80" }), /^400 .*Port must be an integer/],
    [service({ Tags: [1] }), /^400 tags\[0] must be a string/],
    [service({ Address: "10.0.0.7:80" }), /^400 Invalid service address/],
    [service({ Name: "a/b" }), /^400 the service name .* must not contain "\/"/],
    [check({ Args: ["/bin/true"] }), /^400 A script check can be defined only in a file/],
    [
      check({ HTTP: "http://127.0.0.1:1/", Method: "DELETE" }),
      /^400 A check method other than GET, HEAD/,
    ],
    [check({ H2PING: "127.0.0.1:1" }), /^400 .*"Check.H2PING" is not supported/],
    [check({ TCP: "127.0.0.1:1", Interval: "10" }), /^400 .*Check.Interval must be a duration/],
    [check({ TCP: "127.0.0.1:1" }), /^500 no member runs these checks.*--enable-catalog/],
  ] as const;
  for (const [[line, body], expected] of cases) {
    const { status, text } = await send(line, { body });
    assert.match(`${status} ${text}`, expected);
  }
  assert.equal(output.join("").match(/rejected a request/g)!.length, cases.length);
  assert.deepEqual(await etcd.getAll({ from: "a" }), []);
});

test("with SkipNodeUpdate, services and checks can be registered before their node", async (t) => {
  const { ok } = await startWithConsul(t);
  const register = (fields: object) =>
    ok("PUT catalog/register", { body: { Node: "db1", ...fields } });
  for (const fields of [{ ID: "a", Address: "10.0.0.7" }, { ID: "b" }])
    await register({
      SkipNodeUpdate: true,
      Service: { Service: "db", Port: 1, ...fields },
      Check: { Name: "ping" },
    });
  assert.deepEqual(addresses(await ok("GET health/service/db")), ["a 10.0.0.7:1", "b db1:1"]);
  await register({ Address: "10.0.0.8" });
  assert.deepEqual(addresses(await ok("GET health/service/db")), ["a 10.0.0.7:1", "b 10.0.0.8:1"]);
});

test("a lookup falls back to other spellings only if the exact one has no instances", async (t) => {
  const { blocked, ok, register } = await startWithChecker(t);
  const lookup = "GET health/service/orders?passing";
  const afterChange = async (change: () => Promise<unknown>) => {
    const waiting = ok(`${lookup}&index=${(await ok(lookup)).index}`);
    await blocked(1);
    await change();
    return (await waiting).json.map((one: { Service: { ID: string } }) => one.Service.ID);
  };
  assert.deepEqual(await afterChange(() => register({ Name: "Orders" })), ["Orders"]);
  assert.deepEqual(await afterChange(() => register({ Name: "ORDERS" })), ["ORDERS", "Orders"]);
  assert.deepEqual(await afterChange(() => register({ Name: "orders", Check: { TTL: "1h" } })), []);
  const deregister = (id: string) => afterChange(() => ok(`PUT agent/service/deregister/${id}`));
  assert.deepEqual(await deregister("orders"), ["ORDERS", "Orders"]);
  assert.deepEqual(await deregister("ORDERS"), ["Orders"]);
});

test("ContentHash depends only on the content of a service", async (t) => {
  const { ok, register } = await startWithConsul(t);
  const hashWith = async (Port: number): Promise<string> => {
    await register({ Name: "web", Port });
    return (await ok("GET agent/service/web")).json.ContentHash;
  };
  const first = await hashWith(80);
  assert.notEqual(await hashWith(81), first);
  assert.equal(await hashWith(80), first);
});

test("a service without an address moves with its node", async (t) => {
  const { ok } = await startWithConsul(t);
  const register = (Address: string, Service?: object) =>
    ok("PUT catalog/register", { body: { Node: "n", Address, Service } });
  await register("10.0.0.1", { ID: "follows", Service: "db", Port: 1 });
  await register("10.0.0.1", { ID: "stays", Service: "db", Port: 2, Address: "10.0.0.1" });
  await register("10.0.0.2");
  assert.deepEqual(addresses(await ok("GET health/service/db")), [
    "follows 10.0.0.2:1",
    "stays 10.0.0.1:2",
  ]);
});

test("an instance without a node is deregistered by its host and ID", async (t) => {
  const { etcd, ok } = await startWithConsul(t);
  await etcd.put("services/db/a", '{"address":"10.0.0.1:1"}');
  for (const [Node, remaining] of [
    ["10.0.0.2", 1],
    ["10.0.0.1", 0],
  ]) {
    await ok("PUT catalog/deregister", { body: { Node, ServiceID: "a" } });
    assert.equal((await ok("GET health/service/db")).json.length, remaining);
  }
});

test("a deregistration removes no other service's instance with the same host and ID", async (t) => {
  const { etcd, ok, send } = await startWithConsul(t);
  const body = { Node: "10.0.0.1", ServiceID: "a" };
  const keys = ["services/db/a", "services/web/a"];
  for (const key of keys) await etcd.put(key, '{"address":"10.0.0.1:1"}');
  assert.equal((await send("PUT catalog/deregister", { body })).status, 409);
  await etcd.delete(keys[1]!);
  const Service = { ID: "a", Service: "api", Port: 2 };
  await ok("PUT catalog/register", { body: { Node: body.Node, Address: body.Node, Service } });
  for (let attempt = 0; attempt < 2; attempt++) await ok("PUT catalog/deregister", { body });
  assert.equal((await ok("GET health/service/api")).json.length, 0);
  assert.equal((await ok("GET health/service/db")).json.length, 1);
});

test("a recursive delete whose path ends with an empty segment deletes nothing", async (t) => {
  const { ok, send } = await startWithConsul(t);
  await ok("PUT kv/config/a", { body: "1" });
  assert.equal((await send("DELETE kv/config//?recurse")).status, 400);
  assert.equal((await ok("GET kv/config//a?raw")).text, "1");
  await ok("DELETE kv//config/?recurse");
  assert.equal((await send("GET kv/config/a")).status, 404);
});

test("concurrent registrations succeed while they move the services of their node", async (t) => {
  const { ok } = await startWithConsul(t);
  const registerAll = (Address: string) =>
    Promise.all(
      Array.from({ length: 10 }, async (_, worker) => {
        for (let Port = worker + 1; Port <= 100; Port += 10) {
          const Service = { Service: `app${Port}`, Port };
          await ok("PUT catalog/register", { body: { Node: "n", Address, Service } });
        }
      }),
    );
  await registerAll("10.0.0.1");
  for (const address of ["10.0.0.2", "10.0.0.3"]) {
    await registerAll(address);
    const services = Object.values<Entry["Service"]>(
      (await ok("GET catalog/node/n")).json.Services,
    );
    assert.deepEqual(
      services.map(({ Address }) => Address),
      Array(100).fill(address),
    );
  }
});

test("services follow their node after concurrent registrations with different addresses", async (t) => {
  const { ok } = await startWithConsul(t);
  // The first round of each node creates it, and the second one changes it.
  for (const [round, Node] of ["a", "a", "b", "b"].entries()) {
    await Promise.all(
      Array.from({ length: 8 }, (_, index) => {
        const Service = { Service: `app${round}-${index}`, Port: 80 };
        const body = { Node, Address: `10.0.${round}.${index + 1}`, Service };
        return ok("PUT catalog/register", { body });
      }),
    );
    const { json } = await ok(`GET catalog/node/${Node}`);
    const addresses = Object.values<Entry["Service"]>(json.Services).map(({ Address }) => Address);
    assert.deepEqual(new Set(addresses), new Set([json.Node.Address]));
  }
});

test("a watcher is woken if it may have seen a state that this member skipped", async (t) => {
  const { blocked, ok, register } = await startWithChecker(t);
  await register({ Name: "web", Check: { TTL: "10m" } });
  const paths = ["health/service/web?passing", "health/state/passing?"];
  for (const path of paths) await ok(`GET ${path}`);
  await ok("PUT agent/check/pass/service:web");
  // Another member would return this index for the first path, with the passing instance.
  const { index } = await ok("GET health/service/web");
  await ok("PUT agent/check/fail/service:web");
  const woken = await Promise.all(paths.map((path) => ok(`GET ${path}&index=${index}`)));
  for (const response of woken) assert.ok(response.index > index);
  assert.deepEqual(woken[0]!.json, []);

  const stop = new AbortController();
  const waiting = paths.map((path, at) =>
    assert.rejects(ok(`GET ${path}&index=${woken[at]!.index}`, stop)),
  );
  await blocked(2);
  stop.abort();
  await Promise.all(waiting);
});

const externalService = (Node: string, Status: string) => ({
  Node,
  Address: "10.0.0.1",
  Service: { Service: "web", Port: 80 },
  Check: { Name: "alive", ServiceID: "web", Status },
});

test("a new node and its service are written in one revision, and so are their deletions", async (t) => {
  const { etcd, ok, server } = await startWithChecker(t);
  const { store } = server.member;
  await ok("GET catalog/nodes");
  const { revision } = store;
  await ok("PUT catalog/register", { body: externalService("a", "passing") });
  await ok("PUT catalog/register", { body: externalService("b", "critical") });
  await ok("PUT agent/service/register", { body: { Name: "db", Check: { TTL: "1h" } } });
  assert.deepEqual(checks(await ok("GET health/service/web")), ["alive passing", "alive critical"]);
  const stored = await etcd.getAll({ prefix: "" }, { minRevision: revision + 1 });
  assert.deepEqual(
    stored.map((one) => `${one.key.replace("kvorum/catalog/", "")} ${one.revision - revision}`),
    [
      "nodes/a 1",
      "nodes/b 2",
      "services/db/db@127.0.0.1/definition 3",
      "services/db/db@127.0.0.1/health 3",
      "services/web/web@a/definition 1",
      "services/web/web@a/health 1",
      "services/web/web@b/definition 2",
      "services/web/web@b/health 2",
      "services/web/web@a 1",
    ],
  );
  await ok("PUT catalog/deregister", { body: { Node: "a" } });
  assert.deepEqual(addresses(await ok("GET health/service/web")), ["web 10.0.0.1:80"]);
  assert.equal(await etcd.get("kvorum/catalog/nodes/a"), null);
  assert.equal(store.revision, revision + 4);
});

test("without a checker, a new service on a critical node is not listed", async (t) => {
  const { etcd, ok } = await startWithConsul(t);
  const Check = { Name: "disk", Status: "critical" };
  await ok("PUT catalog/register", { body: { Node: "a", Address: "10.0.0.1", Check } });
  for (const node of ["a", "b"])
    await ok("PUT catalog/register", { body: externalService(node, "passing") });
  const listed = await etcd.getAll({ prefix: "services/" });
  assert.deepEqual(
    listed.map(({ key }) => key),
    ["services/web/web@b"],
  );
});

test("a long result is the same when it is read again or indented, and keeps its index", async (t) => {
  const { ok, register } = await startWithConsul(t);
  const NodeMeta = { note: "é".repeat(400) };
  for (let i = 0; i < 40; i++)
    await ok("PUT catalog/register", { body: { Node: `n${i}`, Address: "10.0.0.1", NodeMeta } });
  const nodes = await ok("GET catalog/nodes");
  assert.ok(nodes.text.length > 16 << 10);
  assert.deepEqual(nodes.json[39].Meta, NodeMeta);
  const pretty = await ok("GET catalog/nodes?pretty");
  assert.equal(pretty.text, `${JSON.stringify(nodes.json, null, 4)}\n`);
  await ok("PUT catalog/register", {
    body: { Node: "n0", SkipNodeUpdate: true, Service: { Service: "web" } },
  });
  const again = await ok("GET catalog/nodes");
  assert.deepEqual([again.text, again.index], [nodes.text, nodes.index]);
  await register({ Name: "db" });
  assert.ok((await ok("GET catalog/nodes")).index > nodes.index);
});
