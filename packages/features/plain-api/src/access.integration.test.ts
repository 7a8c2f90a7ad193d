import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { plainApiFlags as flags, isPlainApiEnabled } from "@kvorum/feature-kit";
import { basic, decide, enableAuth, startWithApi } from "@kvorum/testkit/features";
import { Validator } from "@seriousme/openapi-schema-validator";
import { builtInRoutes } from "./routes/index.ts";

test("the API is on by default only if every client URL is local and the gateway is on", () => {
  const isEnabled = (...given: string[]) => {
    const { decision } = decide({ flags: given });
    assert.ok(decision.action === "start");
    const { config } = decision;
    const set = config.extensionFlags ?? {};
    const values = {
      "enable-plain-api": flags["enable-plain-api"].initial,
      "plain-api-read-only": false,
      ...set,
    };
    return isPlainApiEnabled({ config, flags: values, isSet: (name) => name in set });
  };
  const everywhere = "--listen-client-urls=http://localhost:1,http://0.0.0.0:2";
  assert.equal(
    isEnabled("--listen-client-urls=http://localhost:1,http://[::1]:2,unix://a:3"),
    true,
  );
  assert.equal(isEnabled(everywhere), false);
  assert.equal(isEnabled("--listen-client-http-urls=http://0.0.0.0:2"), false);
  assert.equal(isEnabled("--enable-grpc-gateway=false"), false);
  assert.equal(isEnabled("--enable-plain-api=false"), false);
  assert.equal(isEnabled(everywhere, "--enable-plain-api"), true);
});

test("with auth on, every route that is not public rejects missing and wrong credentials", async (t) => {
  const { api, etcd } = await startWithApi(t);
  await enableAuth(etcd);
  const queries: Record<string, string> = {
    deleteRange: "prefix=a",
    createLease: "ttl=5",
    releaseLock: "lease=1",
    watch: "key=a",
    getChanges: "key=a",
  };
  for (const { id, method, path } of builtInRoutes.filter(({ isPublic }) => !isPublic)) {
    const line = `${method} ${path.replace("{method+}", "auth/user/list").replace(/\{[\w+]+}/, "1")}?${queries[id] ?? ""}`;
    for (const headers of [
      {},
      basic("alice", "wrong"),
      basic("nobody", ""),
      { authorization: "Bearer x.1" },
    ]) {
      const response = await api.send(line, {
        headers,
        ...(method === "POST" ? { body: {} } : {}),
      });
      assert.deepEqual(
        [response.status, response.headers["www-authenticate"]],
        [401, "Bearer"],
        `${line} ${response.text}`,
      );
    }
  }
});

test("a restricted user sees and changes only what their roles allow", async (t) => {
  const { api, etcd } = await startWithApi(t);
  for (const key of ["alice/a", "bob/b", "/alice/x"]) await api.put(key, "v");
  await enableAuth(etcd);
  const { token } = (await api.send("POST /login", { body: { user: "alice", password: "secret" } }))
    .json;
  for (const headers of [basic("alice", "secret"), { authorization: `Bearer ${token}` }]) {
    const send = (line: string) => api.send(line, { headers });
    assert.equal((await send("PUT /keys/alice/a")).status, 200);
    for (const line of [
      "GET /keys/bob/b",
      "PUT /keys/bob/b",
      "GET /range",
      "GET /history/bob/b",
      "GET /changes?prefix=",
      "GET /snapshot",
      "POST /rpc/auth/user/list",
      "POST /locks/bob",
    ]) {
      assert.equal((await send(line)).status, 403, line);
    }
    assert.doesNotMatch((await send("GET /keys/alice/x")).json.detail, /but/);
    const { prefixes, count } = (await send("GET /range?delimiter=/&permitted=true&count=true"))
      .json;
    assert.deepEqual([prefixes, count], [["alice/"], 1]);
    const forged = `0.${Buffer.from("/").toString("base64url")}`;
    assert.equal((await send(`GET /range?prefix=alice/&cursor=${forged}`)).json.entries.length, 1);
    assert.deepEqual((await send("GET /me")).json, {
      authEnabled: true,
      readOnly: false,
      features: ["schemas", "doctor"],
      user: "alice",
      isRoot: false,
      roles: ["alice"],
      permissions: [{ read: true, write: true, from: "alice/", to: "alice0" }],
    });
  }
  await api.send("POST /rpc/auth/user/changepw", {
    headers: basic("root", "pw"),
    body: { name: "alice", password: "new" },
  });
  assert.equal((await api.send("GET /me", { headers: basic("alice", "secret") })).status, 401);
  assert.equal((await api.send("GET /me", { headers: basic("alice", "new") })).status, 200);
});

test("read-only mode rejects every write", async (t) => {
  const { api } = await startWithApi(t, { flags: ["--plain-api-read-only"] });
  const writes: [string, object?][] = [
    ["PUT /keys/a"],
    ["DELETE /range?all=true"],
    ["POST /leases?ttl=5"],
    ["POST /locks/a"],
    ["POST /txn", { else: [{ transaction: { do: [{ delete: "a" }] } }] }],
    ["POST /rpc/auth/role/add", { name: "r" }],
    ["POST /rpc/maintenance/alarm", { action: "ACTIVATE", alarm: "NOSPACE" }],
  ];
  for (const [line, body] of writes)
    assert.equal((await api.send(line, body && { body })).json.code, "ReadOnly", line);
  assert.equal((await api.send("POST /txn", { body: { do: [{ get: "a" }] } })).status, 200);
  assert.equal((await api.send("POST /rpc/maintenance/alarm")).status, 200);
  assert.equal((await api.send("POST /rpc/kv/put")).status, 404);
});

test("pages on other origins get no CORS headers and cannot write", async (t) => {
  const write = async (flag: string, headers: Record<string, string>) => {
    const { api } = await startWithApi(t, { flags: [flag] });
    const { status, headers: received } = await api.send("PUT /keys/a", {
      headers: { host: "localhost:1", ...headers },
    });
    return [status, received["access-control-allow-origin"]];
  };
  const origin = "http://localhost:3000";
  assert.deepEqual(await write("--cors=*", { origin }), [403, undefined]);
  assert.deepEqual(await write("--cors=*", { origin: "null" }), [403, undefined]);
  assert.deepEqual(await write("--cors=*", { "sec-fetch-site": "same-site" }), [403, undefined]);
  assert.deepEqual(await write("--cors=*", { origin: "http://localhost:1" }), [201, undefined]);
  assert.deepEqual(await write(`--cors=${origin}`, { origin, "sec-fetch-site": "same-site" }), [
    201,
    origin,
  ]);
});

test("without TLS and auth, a public host name must be in --host-whitelist", async (t) => {
  const statusOf = async ({ api }: Awaited<ReturnType<typeof startWithApi>>, host: string) =>
    (await api.send("GET /me", { headers: { host } })).status;
  const open = await startWithApi(t);
  for (const host of ["localhost:1", "[::1]:1", "10.0.0.1", "etcd-0", "etcd.default.svc:2379"]) {
    assert.equal(await statusOf(open, host), 200, host);
  }
  assert.equal(await statusOf(open, "rebound.example:2379"), 421);
  const listed = await startWithApi(t, { flags: ["--host-whitelist=etcd.example"] });
  assert.deepEqual(
    [await statusOf(listed, "etcd.example"), await statusOf(listed, "localhost")],
    [200, 421],
  );
});

test("the snapshot ends with its SHA-256, as etcdctl saves it", async (t) => {
  const { api } = await startWithApi(t);
  await api.put("a", "x".repeat(1 << 20));
  const { bytes } = await api.send("GET /snapshot");
  assert.ok(bytes.length > 1 << 20);
  assert.deepEqual(
    bytes.subarray(-32),
    createHash("sha256").update(bytes.subarray(0, -32)).digest(),
  );
});

test("the OpenAPI document is valid and has every route", async (t) => {
  const { api } = await startWithApi(t);
  const { json, text } = await api.send("GET /openapi.json");
  assert.deepEqual(await new Validator().validate(json), { valid: true });
  for (const { id } of builtInRoutes) assert.ok(text.includes(`"operationId":"${id}"`), id);
});

test("requests that the server rejects before routing also get a problem document", async (t) => {
  const { api } = await startWithApi(t, { flags: ["--host-whitelist=127.0.0.1"] });
  const malformed = await api.send("GET /keys/100%");
  assert.deepEqual([malformed.status, malformed.json.code], [400, "BadRequest"]);
  assert.match(malformed.json.detail, /%25/);
  const foreign = await api.send("GET /me", { headers: { host: "localhost" } });
  assert.deepEqual([foreign.status, foreign.json.code], [421, "UnknownHost"]);
  assert.match(foreign.json.detail, /--host-whitelist/);
});
