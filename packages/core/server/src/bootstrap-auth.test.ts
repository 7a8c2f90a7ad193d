import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { temporaryDirectory } from "@kvorum/base/testing";
import { errorTable } from "@kvorum/proto";
import { isTransient } from "./bootstrap-auth.ts";
import { MemoryServer } from "./testing/memory-server.ts";

function flagsWith(t: TestContext, content: string | Buffer): { flags: string[] } {
  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, "password"), content);
  return { flags: [`--root-password-file=${join(directory, "password")}`] };
}

const signIn = (server: MemoryServer, password: string) =>
  server.v3("auth/authenticate", { name: "root", password });

test("the first client finds authentication enabled, and a restart keeps the password", async (t) => {
  const content = Buffer.from("\uFEFFs3 cret\r\n", "utf16le");
  const server = await new MemoryServer(t).start(flagsWith(t, content));
  assert.match((await server.v3("kv/put", { key: "YQ==" })).text, /user name is empty/);
  await server.start(flagsWith(t, "another"));
  assert.equal((await signIn(server, "s3 cret")).status, 200);
  assert.equal((await signIn(server, "another")).status, 400);
});

test("a restart completes an interrupted setup, but does not undo auth disable", async (t) => {
  const server = await new MemoryServer(t).start();
  await server.v3("auth/role/add", { name: "root" });
  await server.v3("auth/user/add", { name: "root", password: "pw" });
  await server.v3("auth/user/grant", { user: "root", role: "root" });
  await server.start(flagsWith(t, "pw"));
  const { token } = JSON.parse((await signIn(server, "pw")).text);
  const request = { method: "POST", headers: { authorization: token }, body: "{}" };
  assert.equal((await fetch(`${server.url}/v3/auth/disable`, request)).status, 200);
  await server.start(flagsWith(t, "pw"));
  assert.equal((await server.v3("kv/put", { key: "YQ==" })).status, 200);
  assert.match(server.warnings.join(), /--root-password-file has no effect/);
});

test("an unusable password file prevents startup", async (t) => {
  for (const [content, message] of [
    ["\n", /is empty/],
    ["a\nb\n", /more than one line/],
    ["x".repeat(73), /longer than 72 bytes/],
  ] as const) {
    await assert.rejects(new MemoryServer(t).start(flagsWith(t, content)), { message });
  }
  const flags = ["--root-password-file=/nonexistent/password"];
  await assert.rejects(new MemoryServer(t).start({ flags }), /ENOENT/);
});

test("a password with surrounding whitespace is rejected until root exists", async (t) => {
  const server = new MemoryServer(t);
  for (const content of ["secret \r\n", "\tsecret"]) {
    await assert.rejects(server.start(flagsWith(t, content)), /starts or ends with a space/);
  }
  await server.start(flagsWith(t, "secret\r\n"));
  await server.start(flagsWith(t, "secret \r\n"));
  assert.equal((await signIn(server, "secret")).status, 200);
  assert.match(server.warnings.join(), /starts or ends with a space/);
});

test("a step that times out on a slow host is retried, unless the member is stopping", () => {
  const retries = (code: keyof typeof errorTable) =>
    isTransient({ status: errorTable[code].status, code });
  const codes = ["ContextDeadlineExceeded", "Timeout", "Stopped", "PermissionDenied"] as const;
  assert.deepEqual(codes.map(retries), [true, true, false, false]);
});
