import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { get } from "node:https";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { Etcd, ServiceRegistry } from "@kvorum/library";
import { CatalogWriter } from "@kvorum/library/catalog";
import { OpensslCa, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { clusterFlags, enableAuth, startTestMember } from "@kvorum/testkit/features";
import { deleteOrphanedSecrets } from "../member/leftover-keys.ts";
import { startTarget } from "../testing/check-target.ts";
import { startWithChecker, startWithConsul } from "./testing/consul-member.ts";

const as = (token: string) => ({ headers: { "x-consul-token": token } });
const alice = as("alice:secret");

/** Alice owns the service `web` and the keys below `app/`, and may read the listings of `db`. */
async function startWithAuth(
  t: TestContext,
  flags: readonly string[] = [],
  start = startWithConsul,
) {
  const member = await start(t, flags);
  const { etcd } = member;
  await etcd.put("consul/app/a", "1");
  await etcd.put("consul/secret", "1");
  for (const service of ["db", "hidden"]) {
    await etcd.put(`services/${service}/1`, '{"address":"10.0.0.1:1"}');
    await etcd.put(
      `kvorum/catalog/services/${service}/2/definition`,
      '{"address":"10.0.0.2:1","checks":[{"type":"tcp"}]}',
    );
  }
  await enableAuth(etcd);
  const root = new Etcd({ endpoints: [member.url], user: "root", password: "pw" });
  t.after(() => root.close());
  for (const prefix of ["consul/app/", "services/web/", "kvorum/catalog/services/web/"]) {
    await root.auth.grantPermission("alice", "read and write", { prefix });
  }
  await root.auth.grantPermission("alice", "read", { prefix: "services/db/" });
  return member;
}

test("a token is user:password, in a header or the query, and is never logged", async (t) => {
  const { output, send } = await startWithAuth(t);
  const statusOf = async (path: string, headers = {}) =>
    (await send(`GET kv/${path}`, { headers })).status;
  assert.equal(await statusOf("app/a", alice.headers), 200);
  assert.equal(await statusOf("app/a", { authorization: "Bearer alice:secret" }), 200);
  assert.equal(await statusOf("app/a", { authorization: `Basic ${btoa("alice:secret")}` }), 200);
  assert.equal(await statusOf("app/a?token=alice%3Asecret"), 200);
  for (const path of [
    "app/a",
    "app/a?token=alice:hunter2",
    "app/a?token=hunter2",
    "secret?token=alice:secret",
    "other/?keys&token=alice:secret",
  ]) {
    assert.equal(await statusOf(path), 403, path);
  }
  assert.equal((await send("GET catalog/services", as("alice:hunter2"))).status, 403);
  assert.doesNotMatch(output.join(""), /hunter2|alice(:|%3A)secret/);
});

test("lists show only what the caller may read", async (t) => {
  const { ok } = await startWithAuth(t);
  assert.deepEqual((await ok("GET catalog/services", as("root:pw"))).json, { db: [], hidden: [] });
  assert.deepEqual((await ok("GET catalog/services", alice)).json, { db: [] });
  assert.deepEqual((await ok("GET catalog/services")).json, {});
  assert.deepEqual((await ok("GET kv/?keys", alice)).json, ["app/a"]);
  assert.equal((await ok("GET health/service/db", as("root:pw"))).json.length, 2);
  assert.equal((await ok("GET health/service/db", alice)).json.length, 1);
  for (const path of [
    "health/service/hidden",
    "health/checks/db",
    "catalog/service/hidden",
    "health/state/critical",
  ]) {
    assert.deepEqual((await ok(`GET ${path}`, alice)).json, [], path);
  }
  assert.deepEqual((await ok("GET catalog/nodes")).json, []);
  assert.equal((await ok("GET catalog/node/10.0.0.2", alice)).json, null);
  assert.match((await ok("GET status/leader")).json, /:\d+$/);
});

test("a blocking query that started without a token does not hide services after auth is disabled", async (t) => {
  const { blocked, etcd, ok, url } = await startWithAuth(t);
  const { index } = await ok("GET health/service/db");
  const waiting = ok(`GET health/service/db?index=${index}`);
  await blocked(1);
  const root = new Etcd({ endpoints: [url], user: "root", password: "pw" });
  t.after(() => root.close());
  await root.auth.disable();
  assert.equal((await waiting).json.length, 2);
  await etcd.put("services/db/3", '{"address":"10.0.0.3:1"}');
  assert.equal((await ok("GET health/service/db")).json.length, 3);
});

test("a blocking query is denied if its user gets a new password while it waits", async (t) => {
  const { blocked, ok, send, url } = await startWithAuth(t);
  const waiting = [];
  for (const path of ["kv/app/a", "health/service/db"]) {
    const { index } = await ok(`GET ${path}`, alice);
    waiting.push(send(`GET ${path}?index=${index}`, alice));
  }
  await blocked(2);
  const root = new Etcd({ endpoints: [url], user: "root", password: "pw" });
  t.after(() => root.close());
  await root.raw.auth.userChangePassword({ name: "alice", password: "new" });
  await root.put("consul/app/a", "2");
  await root.put("services/db/3", '{"address":"10.0.0.3:1"}');
  for (const { status } of await Promise.all(waiting)) assert.equal(status, 403);
});

test("a change of permissions wakes the watchers of every filtered result", async (t) => {
  const { blocked, ok, url } = await startWithAuth(t);
  await ok("PUT session/create", as("root:pw"));
  const paths = [
    "health/service/hidden?",
    "health/node/10.0.0.2?",
    "health/state/critical?",
    "kv/?recurse&",
    "session/list?",
  ];
  const before = await Promise.all(paths.map((path) => ok(`GET ${path}`, alice)));
  const waiting = paths.map((path, at) => ok(`GET ${path}index=${before[at]!.index}`, alice));
  await blocked(paths.length);
  const root = new Etcd({ endpoints: [url], user: "root", password: "pw" });
  t.after(() => root.close());
  await root.raw.auth.userGrantRole({ user: "alice", role: "root" });
  const after = await Promise.all(waiting);
  const floor = await root.getAll({ prefix: "kvorum/catalog/index-floor" });
  for (const [at, { index, json }] of after.entries()) {
    assert.equal(index, floor[0]!.revision, paths[at]);
    assert.ok(json.length > before[at]!.json.length, paths[at]);
  }
});

test("writes need the caller's permission", async (t) => {
  const { ok, register, send } = await startWithAuth(t);
  await register({ Name: "web" }, alice);
  await register({ Name: "db" }, as("root:pw"));
  for (const [line, sent] of [
    ["PUT agent/service/register", { body: { Name: "web" } }],
    ["PUT agent/service/register", { ...alice, body: { Name: "hidden" } }],
    ["PUT agent/service/deregister/web", {}],
    ["PUT agent/service/deregister/db", alice],
    ["PUT agent/service/maintenance/db?enable=true", alice],
    ["PUT kv/app/a", {}],
    ["DELETE kv/?recurse", alice],
  ] as const) {
    assert.equal((await send(line, sent)).status, 403, line);
  }
  assert.deepEqual(Object.keys((await ok("GET agent/services", as("root:pw"))).json), [
    "web",
    "db",
  ]);
  assert.deepEqual((await ok("GET agent/services")).json, {});
});

test("deregistration is denied if the caller may write only the listing", async (t) => {
  const { register, send, url } = await startWithAuth(t);
  const root = new Etcd({ endpoints: [url], user: "root", password: "pw" });
  t.after(() => root.close());
  await root.auth.grantPermission("alice", "read and write", { prefix: "services/cache/" });
  await register({ Name: "cache" }, as("root:pw"));
  assert.equal((await send("PUT agent/service/deregister/cache", alice)).status, 403);
  assert.equal(await root.count({ prefix: "services/cache/" }), 1);
  assert.equal((await send("PUT agent/service/deregister/cache", as("root:pw"))).status, 200);
  for (const prefix of ["services/cache/", "kvorum/catalog/services/cache/"])
    assert.equal(await root.count({ prefix }), 0);
});

test("a write does not reveal whether an ID that the caller may not read exists", async (t) => {
  const { ok, register, send } = await startWithAuth(t, [], startWithChecker);
  const check = { CheckID: "c", TTL: "10m" };
  const responses = async () => {
    const all: string[] = [];
    for (const [path, body] of [
      ["service/deregister/h"],
      ["service/maintenance/h?enable=true"],
      ["check/pass/c"],
      ["check/update/c", { Status: "passing" }],
      ["check/deregister/c"],
      ["check/register", { Name: "other", ServiceID: "h", TTL: "10m" }],
      ["service/register", { Name: "db", Check: check }],
      ["service/register", { Name: "db", ID: "h", Tags: [1] }],
    ] as const) {
      const { status, text } = await send(`PUT agent/${path}`, { ...alice, body });
      all.push(`${status} ${text}`);
    }
    return all;
  };
  const before = await responses();
  assert.equal(before.map((line) => line.slice(0, 3)).join(), "404,404,404,404,404,404,403,403");
  await register({ ID: "h", Name: "hidden", Check: check }, as("root:pw"));
  assert.deepEqual(await responses(), before);

  for (const body of [
    { Name: "web", ID: "h" },
    { Name: "web", Check: check },
  ])
    assert.equal((await send("PUT agent/service/register", { ...alice, body })).status, 403);
  assert.deepEqual((await ok("GET health/service/web", alice)).json, []);
});

test("catalog/deregister denies a hidden ID, and an absent one unless the caller may write the node", async (t) => {
  const { ok, send, url } = await startWithAuth(t);
  const Service = { ID: "h", Service: "unreadable", Port: 1 };
  const Check = { CheckID: "c", ServiceID: "h" };
  const body = { Node: "n", Address: "127.0.0.1", Service, Check };
  await ok("PUT catalog/register", { ...as("root:pw"), body });
  const own = { ...body, Service: { ID: "w", Service: "web" }, Check: null };
  await ok("PUT catalog/register", { ...as("root:pw"), body: own });
  const statuses = async () => {
    const found = [];
    for (const target of [
      { ServiceID: "h" },
      { CheckID: "c" },
      { ServiceID: "x" },
      { CheckID: "x" },
    ])
      found.push(
        (await send("PUT catalog/deregister", { ...alice, body: { Node: "n", ...target } })).status,
      );
    return found;
  };
  assert.deepEqual(await statuses(), [403, 403, 403, 403]);
  await ok("PUT catalog/deregister", { ...alice, body: { Node: "n", ServiceID: "w" } });
  using root = new Etcd({ endpoints: [url], user: "root", password: "pw" });
  await root.auth.grantPermission("alice", "read and write", { prefix: "kvorum/catalog/nodes/n" });
  assert.deepEqual(await statuses(), [403, 403, 200, 200]);
  assert.equal((await ok("GET health/checks/unreadable", as("root:pw"))).json.length, 1);
});

test("a role without access to the secrets key never exposes the credentials of its checks", async (t) => {
  const { ok, send, url } = await startWithAuth(t, [], startWithChecker);
  using root = new Etcd({ endpoints: [url], user: "root", password: "pw" });
  using client = new Etcd({ endpoints: [url], user: "alice", password: "secret" });
  const holders = async (text: string) =>
    (await root.getAll({ prefix: "kvorum/" }))
      .filter(({ value }) => value.includes(text))
      .map(({ key }) => key);
  const { address } = await startTarget(t);
  const register = (Name: string, token: string) => {
    const Check = {
      HTTP: `http://${address}/`,
      Interval: "1h",
      Header: { Authorization: [token] },
    };
    return send("PUT agent/service/register", { ...alice, body: { Name, Port: 1, Check } });
  };
  const key = "kvorum/catalog-secrets/web/web@127.0.0.1";
  for (const token of ["hunter2", "hunter3"]) {
    assert.equal((await register("web", token)).status, 200);
    assert.deepEqual(await holders(token), [key]);
  }
  await until(async () => (await ok("GET health/service/web?passing", alice)).json.length === 1);
  await ok("PUT agent/check/register", {
    ...alice,
    body: { Name: "t", TTL: "1m", ServiceID: "web" },
  });
  await deleteOrphanedSecrets(root, Number.MAX_SAFE_INTEGER);
  assert.deepEqual(await holders("hunter"), [key]);
  await ok("PUT agent/service/deregister/web", alice);
  assert.deepEqual(await holders("hunter"), []);

  const checks = [{ type: "http", url: "/?key=hunter4" }] as const;
  await assert.rejects(new ServiceRegistry(client).register("web", { address }, { checks }), {
    code: "Denied",
    message: /kvorum service grant ROLE web/,
  });
  for (const prefix of ["services/db/", "kvorum/catalog/services/db/"])
    await root.auth.grantPermission("alice", "read", { prefix });
  const put = (path: string) =>
    fetch(`${url}/api/v1/services/${path}`, {
      method: "PUT",
      headers: { authorization: `Basic ${btoa("alice:secret")}` },
      body: JSON.stringify({ address, checks }),
    });
  const lease = await client.lease(600);
  for (const path of ["db/9", `web/9?lease=${lease.id.toString(16)}`])
    assert.equal((await put(path)).status, 403, path);
  assert.deepEqual(await holders("hunter"), []);

  // A command cannot delete the key, so the members do that later.
  assert.equal((await put("web/9")).status, 200);
  await new CatalogWriter(client, "services/").deregister({ service: "web", id: "9" });
  await deleteOrphanedSecrets(root, 1);
  assert.deepEqual(await holders("hunter"), ["kvorum/catalog-secrets/web/9"]);
  await deleteOrphanedSecrets(root, Number.MAX_SAFE_INTEGER);
  assert.deepEqual(await holders("hunter"), []);
});

test("sessions belong to their creator, and locks and transactions need permission on each key", async (t) => {
  const { ok, send, url } = await startWithAuth(t);
  const root = new Etcd({ endpoints: [url], user: "root", password: "pw" });
  t.after(() => root.close());
  const create = async (sent: object) => (await ok("PUT session/create", sent)).json.ID;
  const [own, other] = [await create(alice), await create(as("root:pw"))];
  const txn = (Verb: string, Key: string) => ({ ...alice, body: [{ KV: { Verb, Key } }] });
  for (const [line, sent] of [
    ["PUT session/create", {}],
    ["GET session/list", {}],
    [`PUT session/destroy/${other}`, alice],
    [`PUT session/renew/${other}`, alice],
    [`PUT kv/app/a?acquire=${other}`, alice],
    [`PUT kv/secret?acquire=${own}`, alice],
    ["PUT txn", txn("get", "secret")],
    ["PUT txn", txn("check-not-exists", "secret")],
    ["PUT txn", txn("delete-tree", "app")],
    ["PUT catalog/register", { ...alice, body: { Node: "n", Address: "a" } }],
    ["PUT catalog/deregister", { ...alice, body: { Node: "n" } }],
    ["PUT agent/check/register", { ...alice, body: { Name: "host", TTL: "1m" } }],
    ["PUT agent/maintenance?enable=true", alice],
  ] as const)
    assert.equal((await send(line, sent)).status, 403, line);
  assert.equal((await ok("GET session/list", alice)).json.length, 1);
  assert.deepEqual((await ok("GET agent/members")).json, []);
  assert.equal((await ok("PUT txn", txn("get-tree", ""))).json.Results.length, 1);
  assert.equal((await ok(`PUT kv/app/a?acquire=${own}`, alice)).json, true);

  await root.auth.grantPermission("alice", "write", { prefix: "consul/drop/" });
  await ok("PUT kv/drop/a", { ...alice, body: "1" });
  assert.equal((await send("GET kv/drop/a", alice)).status, 403);
  assert.equal(await root.get("consul/drop/a"), "1");
});

test("naming a node reveals nothing about it, and a node reveals no hidden instance", async (t) => {
  const { ok, url } = await startWithAuth(t, [], startWithChecker);
  const root = new Etcd({ endpoints: [url], user: "root", password: "pw" });
  t.after(() => root.close());
  const node = {
    address: "10.9.9.9",
    checks: [{ id: "private", state: "critical", reason: "private" }],
  };
  await root.put("kvorum/catalog/nodes/n1", JSON.stringify(node));
  await root.put("kvorum/catalog/nodes/n1/drain", '{"reason":"private"}');
  await root.put(
    "kvorum/catalog/services/web/1/definition",
    '{"address":"10.0.0.7:80","node":"n1"}',
  );
  await root.put("services/hidden/3", '{"address":"10.8.8.8:80","node":"n2"}');
  const plain = async (path: string) =>
    await (
      await fetch(`${url}/api/v1/${path}`, {
        headers: { authorization: `Basic ${btoa("alice:secret")}` },
      })
    ).text();
  const texts = [
    await plain("services/web"),
    await plain("services"),
    (await ok("GET health/service/web", alice)).text,
  ];
  for (const text of texts) {
    assert.match(text, /critical/);
    assert.doesNotMatch(text, /private|10\.9\.9\.9/);
  }
  await root.auth.grantPermission("alice", "read", { prefix: "kvorum/catalog/nodes/" });
  for (const text of [await plain("nodes"), (await ok("GET catalog/nodes", alice)).text]) {
    assert.match(text, /10\.9\.9\.9/);
    assert.doesNotMatch(text, /n2|10\.8\.8\.8/);
  }
});

test("a role without the secrets prefix can still register a check with headers", async (t) => {
  const { register } = await startWithAuth(t, [], startWithChecker);
  const target = await startTarget(t);
  const Check = { HTTP: `http://${target.address}/`, Interval: "1s", Header: { "X-Key": ["k"] } };
  await register({ Name: "web", Check }, alice);
  await until(() => target.requests.length > 0);
  assert.equal(target.requests[0]!.headers["x-key"], "k");
});

test("the audit log names the Consul API, the user and denials", async (t) => {
  const directory = TemporaryDirectory.create({ name: "consul-audit" });
  t.after(() => directory.remove());
  const path = join(directory.path, "audit.log");
  const { register, send, server } = await startWithAuth(t, [`--audit-log-path=${path}`]);
  await register({ Name: "web" }, alice);
  await send("PUT kv/a?token=alice:hunter2");
  await send(`PUT kv/app/lock?acquire=${(await send("PUT session/create", alice)).json.ID}`, alice);
  await server.stop();
  const log = readFileSync(path, "utf8");
  const records = log.split("\n").filter((line) => line.includes('"api":"consul"'));
  assert.ok(
    records.some((line) => /"user":"alice".*services\/web\//.test(line)),
    log,
  );
  assert.ok(
    records.some((line) => line.includes("PUT /v1/kv/a")),
    log,
  );
  assert.ok(
    records.some((line) => /"user":"alice".*consul\/app\/lock/.test(line)),
    log,
  );
  assert.doesNotMatch(log, /hunter2/);
});

test("the browser rules of the plain API apply", async (t) => {
  const { send } = await startWithConsul(t, ["--cors=https://app.example"]);
  assert.equal(
    (await send("PUT kv/a", { headers: { origin: "https://other.example" } })).status,
    403,
  );
  assert.equal((await send("GET kv/a", { headers: { host: "rebound.example" } })).status, 421);
  const { headers, status } = await send("OPTIONS kv/a", {
    headers: { origin: "https://app.example" },
  });
  assert.deepEqual([status, headers["access-control-allow-origin"]], [204, "https://app.example"]);
  assert.match(headers["access-control-allow-headers"]!, /X-Consul-Token/);
});

test("https uses the TLS settings of the client port, and a certificate names the user", {
  skip: skipWithout("openssl"),
}, async (t) => {
  const directory = TemporaryDirectory.create({ name: "consul-tls" });
  t.after(() => directory.remove());
  const ca = new OpensslCa(directory.path);
  const server = ca.issue({
    name: "server",
    commonName: "server",
    alternativeNames: "IP:127.0.0.1",
  });
  const client = ca.issue({ name: "alice", commonName: "alice", alternativeNames: "IP:127.0.0.1" });
  const listen = "--listen-consul-urls=https://127.0.0.1:0";
  await assert.rejects(
    startTestMember(t, { flags: [listen] }),
    /consul: TLS key\/cert .* must be provided/,
  );
  const { port } = await startWithAuth(t, [
    listen,
    `--cert-file=${server.cert}`,
    `--key-file=${server.key}`,
    `--trusted-ca-file=${ca.cert}`,
    "--client-cert-auth",
  ]);
  const statusOf = (key: string, options: object) =>
    new Promise((resolve, reject) => {
      get(
        `https://127.0.0.1:${port}/v1/kv/${key}`,
        { ...options, ca: readFileSync(ca.cert), agent: false },
        (response) => resolve(response.resume().statusCode),
      ).on("error", reject);
    });
  const certificate = { cert: readFileSync(client.cert), key: readFileSync(client.key) };
  assert.equal(await statusOf("app/a", certificate), 200);
  assert.equal(await statusOf("secret", certificate), 403);
  await assert.rejects(statusOf("app/a", {}));
});

test("any member acts as the client's agent, and only stale reads work without quorum", async (t) => {
  const [first, second] = await Promise.all(
    (await clusterFlags(2)).map((flags) => startWithConsul(t, flags)),
  );
  await first!.register({ Name: "web", Port: 80 });
  await second!.ok("PUT agent/service/maintenance/web?enable=true");
  await first!.ok("PUT kv/a", { body: "1" });
  assert.equal((await first!.ok("GET health/state/critical")).json.length, 1);
  assert.equal((await second!.ok("GET status/peers")).json.length, 2);
  await second!.server.stop();
  await until(() => !first!.server.member.replica.leadership.hasLeader);
  for (const line of [
    "GET catalog/services",
    "GET kv/a",
    "PUT kv/a",
    "PUT agent/service/deregister/web",
  ]) {
    const { status, text } = await first!.send(line);
    assert.deepEqual([status, text], [500, "No cluster leader"], line);
  }
  const { headers, json } = await first!.ok("GET catalog/services?stale");
  assert.deepEqual([json, headers["x-consul-knownleader"]], [{ web: [] }, "false"]);
  assert.equal((await first!.ok("GET kv/a?raw&cached")).text, "1");
  assert.equal((await first!.ok("GET status/leader")).json, "");
});

test("with auth, lookups of services and nodes are case-sensitive", async (t) => {
  const { etcd, ok } = await startWithConsul(t);
  const body = { Node: "Db1", Address: "10.0.0.1", Service: { Service: "Payments" } };
  await ok("PUT catalog/register", { body });
  const finds = async (path: string) =>
    (await ok(`GET catalog/${path}`, as("root:pw"))).text.includes("Payments");
  const paths = ["service/Payments", "node/Db1", "service/payments", "node/db1"];
  assert.deepEqual(await Promise.all(paths.map(finds)), [true, true, true, true]);
  await enableAuth(etcd);
  assert.deepEqual(await Promise.all(paths.map(finds)), [true, true, false, false]);
});

test("a registration that may not change its node moves none of the node's services", async (t) => {
  const { ok, send, url } = await startWithAuth(t);
  using root = new Etcd({ endpoints: [url], user: "root", password: "pw" });
  await root.auth.grantPermission("alice", "read", { prefix: "kvorum/catalog/nodes/" });
  const body = (Address: string) => ({ Node: "n", Address, Service: { Service: "web", Port: 1 } });
  await ok("PUT catalog/register", { ...as("root:pw"), body: body("10.0.0.1") });
  await ok("PUT catalog/register", { ...alice, body: body("10.0.0.1") });
  const denied = await send("PUT catalog/register", { ...alice, body: body("10.0.0.2") });
  assert.equal(denied.status, 403);
  assert.equal((await ok("GET health/service/web", alice)).json[0].Service.Address, "10.0.0.1");
});
