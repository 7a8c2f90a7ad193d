import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { freePorts, repositoryRoot, ServerChild } from "@kvorum/testkit";
import { Workspace } from "./testing/workspace.ts";

const command = (name: string) => join(repositoryRoot, "bin", name);
const run = promisify(execFile);

test("a member of kvorum init --local runs in place, with authentication", async () => {
  using space = new Workspace();
  await run(process.execPath, [command("kvorum"), "init", "--local", "a", "--out", space.out]);
  const ports = await freePorts(3);
  for (const file of ["a/etcd.conf.yml", "admin/env"]) {
    const text = space.read(file).replace(/:(123\d\d)/g, (_, port) => `:${ports[port - 12_379]}`);
    writeFileSync(space.path(file), text);
  }
  const member = new ServerChild(space.outside("log"));
  member.start([command("etcd"), "--config-file", space.path("a/etcd.conf.yml")]);
  try {
    const script = '. "$0" && "$1" --dial-timeout=2m --command-timeout=2m auth status';
    const { stdout } = await run("sh", ["-c", script, space.path("admin/env"), command("etcdctl")]);
    assert.match(stdout, /^Authentication Status: true\n/);
  } finally {
    await member.kill();
  }
});
