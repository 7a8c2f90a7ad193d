import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { MemoryServer } from "../testing/memory-server.ts";

const ROOT = "root:secret";
const ROUTES = [
  ["GET", "/v2/keys/"],
  ["GET", "/v2/keys/k?wait=true"],
  ["PUT", "/v2/keys/k"],
  ["POST", "/v2/keys/k"],
  ["DELETE", "/v2/keys/k"],
  ["GET", "/v2/members"],
  ["GET", "/v2/members/leader"],
  ["GET", "/v2/machines"],
  ["GET", "/v2/stats/self"],
  ["GET", "/v2/auth/enable"],
  ["PUT", "/v2/auth/users/root"],
  ["GET", "/new"],
  ["PUT", "/config/local/log"],
] as const;

async function withV3Auth(t: TestContext, flags: readonly string[] = []): Promise<MemoryServer> {
  const server = await new MemoryServer(t).start({ flags });
  await server.v3("auth/user/add", { name: "root", password: "secret" });
  await server.v3("auth/user/add", { name: "app", password: "secret" });
  await server.v3("auth/user/grant", { user: "root", role: "root" });
  assert.equal((await server.send("PUT", "/v2/keys/k")).status, 201);
  assert.equal((await server.v3("auth/enable")).status, 200);
  return server;
}

async function assertDenied(server: MemoryServer, users: readonly string[], reason: RegExp) {
  for (const options of [{}, ...users.map((user) => ({ user }))]) {
    for (const [method, path] of ROUTES) {
      const { status, text } = await server.send(method, path, options);
      assert.equal(status, 401, `${method} ${path}`);
      assert.match(text, reason);
    }
  }
}

test("with v3 authentication, every v2 route requires a v3 root user", async (t) => {
  const server = await withV3Auth(t);
  await assertDenied(server, ["root:wrong", "app:secret"], /v3 user with the root role/);
  const written = await server.send("PUT", "/v2/keys/k", { user: ROOT, body: "value=v" });
  assert.match(written.text, /"value":"v"/);
  for (const path of ["/new", "/v2/members", "/v2/stats/self"]) {
    assert.equal((await server.send("GET", path, { user: ROOT })).status, 200, path);
  }
});

test("with both kinds of authentication, v2 users are admitted and guests are not", async (t) => {
  const server = await withV3Auth(t);
  for (const body of [
    { user: "root", password: "v2" },
    { user: "ann", password: "v2", roles: [] },
  ]) {
    await server.send("PUT", `/v2/auth/users/${body.user}`, { user: ROOT, body });
  }
  assert.equal((await server.send("PUT", "/v2/auth/enable", { user: ROOT })).status, 200);
  await assertDenied(server, [ROOT], /credentials of a v2 user/);
  assert.equal((await server.send("PUT", "/v2/keys/k", { user: "root:v2" })).status, 200);
  assert.equal((await server.send("GET", "/v2/members", { user: "ann:v2" })).status, 200);
  assert.equal((await server.send("PUT", "/v2/keys/k", { user: "ann:v2" })).status, 401);
});

test("an explicit --enable-v2=true leaves v2 keys open, but not the membership", async (t) => {
  const server = await withV3Auth(t, ["--enable-v2=true"]);
  assert.equal((await server.send("PUT", "/v2/keys/k")).status, 200);
  assert.equal((await server.send("GET", "/v2/members")).status, 200);
  assert.equal((await server.send("DELETE", "/v2/members/1")).status, 401);
});

test("a guest's recursive request needs a wildcard pattern, like a user's", async (t) => {
  const server = await new MemoryServer(t).start({ flags: [] });
  await server.send("PUT", "/v2/keys/dir/secret");
  await server.send("PUT", "/v2/auth/users/root", { body: { user: "root", password: "secret" } });
  const permissions = { kv: { read: ["/dir", "/open*"], write: ["/dir"] } };
  await server.send("PUT", "/v2/auth/roles/guest", { body: { role: "guest", permissions } });
  assert.equal((await server.send("PUT", "/v2/auth/enable")).status, 200);
  for (const [method, path, status] of [
    ["GET", "dir", 200],
    ["GET", "dir?recursive=true", 401],
    ["DELETE", "dir?recursive=true", 401],
    ["GET", "open?recursive=true", 404],
  ] as const) {
    assert.equal(
      (await server.send(method, `/v2/keys/${path}`)).status,
      status,
      `${method} ${path}`,
    );
  }
});
