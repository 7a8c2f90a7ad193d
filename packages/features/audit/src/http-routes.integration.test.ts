/** Tests that the audit log covers the HTTP routes that make no call to the member. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { request } from "node:http";
import { test } from "node:test";
import { TOKEN_HEADER } from "@kvorum/feature-kit";
import { TemporaryDirectory } from "@kvorum/testkit";
import { basic, enableAuth, PlainClient } from "@kvorum/testkit/features";
import { startAuditedMember, summaries } from "./testing/audited-member.ts";

const CLIENTS_ONLY = "rules: [{users: [system], level: none}, {level: metadata}]";

test("every GET route of the plain API and the Consul API's reads can be audited", async (t) => {
  const archive = TemporaryDirectory.create({ name: "audit-backups" });
  const { url, output, records } = await startAuditedMember(t, {
    policy: CLIENTS_ONLY,
    flags: [
      "--enable-catalog",
      "--listen-consul-urls=http://127.0.0.1:0",
      "--auto-defrag",
      `--backup-url=${archive.path}`,
    ],
  }).finally(() => t.after(() => archive.remove()));
  const api = new PlainClient(url);
  const { paths } = (await api.send("GET /openapi.json")).json;
  const queries: Record<string, string> = {
    "/keys": "?key=a",
    "/history": "?key=a",
    "/deleted-keys": "?deletedAt=2",
    "/locks": "?name=a",
    "/watch": "?key=a",
    "/changes": "?key=a&after=0&wait=1ms",
    "/range": "?prefix=a",
    "/doctor": "?window=1s",
  };
  const templates = Object.keys(paths).filter(
    (path) => "get" in paths[path] && !/openapi|problems/.test(path),
  );
  const sent = await Promise.all(
    templates.map(async (template) => {
      const path = template.replace("/api/v1", "").replace(/\{.*?\}/g, "1");
      const line = `GET ${path}${queries[path] ?? ""}`;
      const response = await api.open(line, { headers: { "user-agent": path } });
      if (path === "/watch") response.destroy();
      else await response.toArray();
      assert.ok([200, 404].includes(response.statusCode!), `${line}: ${response.statusCode}`);
      return path;
    }),
  );
  const [, consul] = /"serving HTTP","address":"([\d.:]+)"/.exec(output.join(""))!;
  for (const path of ["/v1/catalog/services", "/v1/agent/checks", "/v1/kv/a"]) {
    await fetch(`http://${consul}${path}`, { headers: { "user-agent": path } });
    sent.push(path);
  }
  await records();
  const logged = (await api.send("GET /audit?limit=1000")).json.records;
  const agents = new Set(summaries(logged, "agent"));
  assert.ok(sent.includes("/backups") && sent.includes("/services"));
  assert.deepEqual(
    sent.filter((path) => !agents.has(path)),
    [],
  );
});

test("a request without a v3 call is logged once, with its user, as the policy requires", async (t) => {
  const { etcd, url, records } = await startAuditedMember(t, {
    policy: "rules: [{prefixes: [/secret], level: metadata}]",
  });
  await enableAuth(etcd);
  const api = new PlainClient(url);
  const { token } = (await api.send("POST /login", { body: { user: "root", password: "pw" } }))
    .json;
  await records();
  const headers = { authorization: `Bearer ${token}` };
  for (const line of [
    "GET /stats",
    "GET /v2-keys?key=/other",
    "GET /v2-keys?key=other/../secret",
    "GET /audit?user=alice",
    "POST /rpc/maintenance/defragment?member=1",
  ]) {
    await api.send(line, { headers });
  }
  await api.send("POST /rpc/maintenance/defragment?member=1", {
    headers: basic("alice", "secret"),
  });
  assert.deepEqual(summaries(await records(), "user", "method", "verb", "key", "target", "code"), [
    "root GET /api/v1/v2-keys read /secret NotFound",
    "root GET /api/v1/audit admin OK",
    "root POST /api/v1/rpc/maintenance/defragment admin 1 NotFound",
    "alice POST /api/v1/rpc/maintenance/defragment write PermissionDenied",
  ]);
});

test("a request that is denied for its origin or host is logged", async (t) => {
  const { url, records } = await startAuditedMember(t, {
    flags: ["--host-whitelist=127.0.0.1"],
  });
  for (const [path, headers] of [
    ["/v3/kv/put", { origin: "http://other.test" }],
    ["/v2/keys/a", { origin: "http://other.test" }],
    ["/v3beta/kv/range", { host: "other.test" }],
    ["/api/v1/keys/a", { host: "other.test" }],
    ["/api/v1/keys/b", { origin: "http://other.test", [TOKEN_HEADER]: "none" }],
  ] as const) {
    const [response] = await once(
      request(url + path, { method: "POST", headers }).end(),
      "response",
    );
    response.resume();
  }
  assert.deepEqual(summaries(await records(), "api", "method", "http_status", "denied"), [
    "gateway POST /v3/kv/put 403 true",
    "v2 POST /v2/keys/a 403 true",
    "gateway POST /v3beta/kv/range 421 true",
    "plain-api POST /api/v1/keys/a 421 true",
    "plain-api POST /api/v1/keys/b 421 true",
  ]);
});
