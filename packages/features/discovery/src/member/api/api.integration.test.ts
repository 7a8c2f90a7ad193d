import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { basic, enableAuth, startWithApi } from "@kvorum/testkit/features";
import { Validator } from "@seriousme/openapi-schema-validator";

async function start(t: TestContext) {
  const member = await startWithApi(t, { flags: ["--enable-catalog"] });
  await until(async () => (await member.etcd.count({ prefix: "kvorum/catalog/checkers/" })) === 1);
  return member;
}

const ttl = [{ type: "ttl", ttlSeconds: 600 }];

test("a heartbeat's body takes effect or is rejected, which is logged once", async (t) => {
  const { api, output } = await start(t);
  for (const id of ["a", "b"])
    await api.send(`PUT /services/web/${id}`, { body: { address: "10.0.0.7:80", checks: ttl } });
  const beat = async (target: string, body: string | object) =>
    (await api.send(`POST /services/web/${target}`, { body })).status;
  assert.equal(await beat("a/beat", "state=warning&reason=slow&uptime=5"), 200);
  assert.equal(await beat("a/beat", { state: "down" }), 400);
  assert.equal(await beat("a/beat?state=passing", "state=critical"), 400);
  assert.equal(await beat("b/beat", { check: "database" }), 404);
  await until(async () => /"warning".*"slow"/.test((await api.send("GET /services/web")).text));
  await until(() => output.join("").includes("web/b has no TTL check"));
  const lines = output
    .join("")
    .split("\n")
    .filter((line) => line.includes("rejected a heartbeat"));
  assert.equal(lines.length, 2);
  assert.match(lines[0]!, /web\/a.*state must be/);
});

test("instances are registered, checked, drained and deregistered over HTTP", async (t) => {
  const { api } = await start(t);
  const body = { address: "10.0.0.7:80", tags: ["v2"], node: "n1", checks: ttl };
  const status = async (line: string) => (await api.send(line)).status;
  const ids = async (query: string) =>
    (await api.send(`GET /services/web?${query}`)).json.instances.map(
      ({ id }: { id: string }) => id,
    );
  assert.equal((await api.send("PUT /services/web/a", { body })).status, 200);
  await api.send("PUT /services/web/b", { body: { address: "10.0.0.8:80" } });
  assert.deepEqual([await ids("listed=true"), await ids("listed=false")], [["b"], ["a"]]);
  assert.deepEqual(await ids("tag=v2"), ["a"]);

  assert.equal(await status("POST /services/web/a/beat?state=warning&reason=slow"), 200);
  await until(async () => (await ids("listed=true")).length === 2);
  assert.equal(await status("PUT /services/web/b/drain?reason=upgrade"), 200);
  const counts = { instances: 2, listed: 1, passing: 0, warning: 1, critical: 0, drained: 1 };
  assert.deepEqual((await api.send("GET /services")).json.services, [
    { name: "web", ...counts, tags: ["v2"], reason: "check ttl is warning: slow" },
  ]);
  const found = async (text: string) =>
    (await api.send(`GET /services?search=${text}`)).json.services.length;
  assert.deepEqual([await found("UPGRADE"), await found("0.8:80"), await found("zz")], [1, 1, 0]);
  assert.equal(await status("DELETE /services/web/b/drain"), 200);

  assert.equal(await status("PUT /nodes/n1/drain?reason=reboot"), 200);
  await until(async () => (await ids("listed=false")).length === 1);
  assert.equal((await api.send("GET /nodes")).json.nodes[0].drain.reason, "reboot");
  assert.deepEqual(
    [await status("DELETE /nodes/n1/drain"), await status("DELETE /nodes/n1/drain")],
    [200, 404],
  );
  assert.deepEqual(
    [await status("DELETE /services/web/a"), await status("DELETE /services/web/a")],
    [200, 404],
  );
  const document = (await api.send("GET /openapi.json")).json;
  assert.deepEqual(await new Validator().validate(document), { valid: true });
});

test("invalid requests name the cause", async (t) => {
  const { api } = await start(t);
  const cases = [
    ["PUT /services/web/a", { adress: "a:1" }, 400, /address is required/],
    ["PUT /services/web/a", { address: "a:1", tag: "x" }, 400, /tag is not a known field/],
    ["PUT /services/web/a%2Fb", { address: "a:1" }, 400, /must not contain "\/"/],
    [
      "PUT /services/web/a",
      { address: "a:1", checks: [{ type: "tcp" }] },
      409,
      /--health-check-allow/,
    ],
    ["PUT /services/web/a?lease=7", { address: "a:1" }, 404, /lease not found/],
    ["PUT /services/web/a/drain", "", 404, /web\/a is not registered/],
    ["GET /services?datacenter=dc9", "", 404, /dc9 is not imported/],
  ] as const;
  for (const [line, body, status, detail] of cases) {
    const { json } = await api.send(line, { body });
    assert.equal(json.status, status, line);
    assert.match(json.detail, detail);
  }
});

test("Prometheus targets include critical instances and have valid label names", async (t) => {
  const { api } = await start(t);
  assert.equal((await api.send("GET /prometheus/targets")).text, "[]\n");
  const body = {
    address: "[fd00::7]:80",
    tags: ["a", "b"],
    metadata: { "k8s.zone": "é" },
    checks: ttl,
  };
  await api.send("PUT /services/web/a", { body });
  const labels = {
    service: "web",
    id: "a",
    node: "",
    dc: "dc1",
    health: "critical",
    drained: "false",
    tags: ",a,b,",
    metadata_k8s_zone: "é",
  };
  const prefixed = Object.entries(labels).map(([name, value]) => [`__meta_kvorum_${name}`, value]);
  assert.deepEqual((await api.send("GET /prometheus/targets?service=web&tag=b")).json, [
    { targets: ["[fd00::7]:80"], labels: Object.fromEntries(prefixed) },
  ]);
  assert.deepEqual((await api.send("GET /prometheus/targets?tag=c")).json, []);
});

test("a caller sees and changes only what its permissions cover", async (t) => {
  const { api, etcd } = await start(t);
  const passing = [{ ...ttl[0], initialState: "passing" }];
  await api.send("PUT /services/web/a", { body: { address: "a:1", node: "n1", checks: passing } });
  await api.send("PUT /services/web/b", { body: { address: "b:1", checks: ttl } });
  await api.send("PUT /services/db/a", { body: { address: "c:1" } });
  await until(async () => (await etcd.get("services/web/a")) !== null);
  await etcd.auth.addRole("reader");
  await etcd.auth.grantPermission("reader", "read and write", { prefix: "services/web/" });
  await etcd.auth.addUser("bob", "pw");
  await etcd.auth.grantRole("bob", "reader");
  await enableAuth(etcd);
  const asBob = { headers: basic("bob", "pw") };
  const { services } = (await api.send("GET /services", asBob)).json;
  assert.deepEqual(
    services.map(({ name }: { name: string }) => name),
    ["web"],
  );
  const { instances } = (await api.send("GET /services/web", asBob)).json;
  assert.deepEqual([instances.length, instances[0].id, instances[0].checks], [1, "a", []]);
  assert.equal((await api.send("GET /prometheus/targets", asBob)).json.length, 1);
  assert.deepEqual((await api.send("GET /nodes", asBob)).json.nodes, []);
  for (const line of ["DELETE /services/web/a", "PUT /services/web/a/drain", "PUT /nodes/n1/drain"])
    assert.equal((await api.send(line, asBob)).status, 403, line);
  assert.deepEqual((await api.send("GET /services/web", asBob)).json.instances, instances);
  for (const headers of [{}, { authorization: "Bearer nonsense" }]) {
    assert.equal((await api.send("GET /services", { headers })).status, 401);
    assert.equal((await api.send("DELETE /services/web/a", { headers })).status, 401);
  }
  const asRoot = { headers: basic("root", "pw") };
  assert.equal((await api.send("DELETE /services/web/a", asRoot)).status, 200);
});
