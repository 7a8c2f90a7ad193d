/** Compiles examples/typescript-service as a separate project that depends on the npm package. */

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repositoryRoot, temporaryDirectory, until } from "@kvorum/base/testing";
import { startEtcd } from "@kvorum/test-server";

test("the TypeScript service compiles, passes its test, and resigns on SIGTERM", async (t) => {
  const cwd = temporaryDirectory(t);
  cpSync(join(repositoryRoot, "examples/typescript-service"), cwd, { recursive: true });
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(repositoryRoot, join(cwd, "node_modules/kvorum"));
  symlinkSync(join(repositoryRoot, "node_modules/@types"), join(cwd, "node_modules/@types"));
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
  const node = (file: string) =>
    execFileSync(process.execPath, [file], { cwd, env, encoding: "utf8" });
  node(join(repositoryRoot, "node_modules/typescript/bin/tsc"));
  assert.match(node("dist/service.test.mjs"), /pass 1/);

  await using server = await startEtcd();
  const etcd = server.client();
  const service = spawn(process.execPath, ["dist/main.mjs", "a"], {
    cwd,
    env: { ...env, ETCD: server.url },
  });
  t.after(() => service.kill("SIGKILL"));
  await until(async () => (await etcd.get("reporter/report")) === "hello from a");
  service.kill("SIGTERM");
  assert.deepEqual(await once(service, "exit"), [0, null]);
  assert.equal(await etcd.count({ prefix: "reporter/leader" }), 0);
});
