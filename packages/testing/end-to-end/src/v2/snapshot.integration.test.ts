import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { kvorumServer, MemberProcess, repositoryRoot } from "@kvorum/testkit";
import { send } from "./compare-v2.ts";

const run = (name: string, ...args: string[]) =>
  promisify(execFile)(join(repositoryRoot, "bin", name), args);

test("a snapshot restores the v2 keys, unless only v2 authentication protects them", async (t) => {
  const member = await MemberProcess.start({ command: kvorumServer()!, flags: ["--enable-v2"] });
  const directory = mkdtempSync(join(tmpdir(), "kvorum-v2-snapshot-"));
  t.after(async () => {
    await member.dispose();
    rmSync(directory, { recursive: true });
  });
  const file = join(directory, "saved.db");
  const save = async () =>
    (await run("etcdctl", "--endpoints", member.clientUrl, "snapshot", "save", file)).stderr;
  const path = "/v2/keys/a/b";
  await send(member.clientUrl, { path, method: "PUT", body: "value=saved" });
  assert.doesNotMatch(await save(), /Warning/);

  const target = [
    `--data-dir=${member.dataDirectory}`,
    `--initial-cluster=default=${member.peerUrl}`,
    `--initial-advertise-peer-urls=${member.peerUrl}`,
  ];
  for (const [name, ...args] of [
    ["etcdutl", "snapshot", "restore", file],
    ["kvorum", "backup", "restore", "--from", file],
  ] as const) {
    await member.kill();
    rmSync(member.dataDirectory, { recursive: true });
    await run(name, ...args, ...target);
    await member.start();
    assert.match((await send(member.clientUrl, { path, method: "GET" })).body, /"saved"/, name);
  }

  const body = JSON.stringify({ user: "root", password: "secret" });
  await fetch(`${member.clientUrl}/v2/auth/users/root`, { method: "PUT", body });
  await fetch(`${member.clientUrl}/v2/auth/enable`, { method: "PUT" });
  assert.match(await save(), /Warning: the cluster has v2 keys/);
  assert.equal(readFileSync(file).includes("saved"), false);
});
