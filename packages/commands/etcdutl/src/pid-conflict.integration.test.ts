import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { freePorts, until } from "@kvorum/base/testing";
import { TemporaryDirectory } from "@kvorum/testkit";

const AS_PID_1 = ["--map-root-user", "--pid", "--fork", "--mount-proc", "--kill-child"];
const bin = (name: string) => fileURLToPath(new URL(`../../../../bin/${name}`, import.meta.url));
const skip =
  spawnSync("unshare", [...AS_PID_1, "true"]).status !== 0 &&
  "process namespaces are not permitted here";

test("commands read the store of a running member that has their PID", { skip }, async (t) => {
  const directory = TemporaryDirectory.create({ name: "pid" });
  t.after(() => directory.remove());
  const [data, copy] = [join(directory.path, "data"), join(directory.path, "copy")];
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const flags = [
    `--data-dir=${data}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
  ];
  const member = spawn("unshare", [...AS_PID_1, bin("etcd"), ...flags], { stdio: "ignore" });
  const exited = once(member, "close");
  const run = (name: string, ...args: string[]) =>
    spawnSync("unshare", [...AS_PID_1, bin(name), ...args], {
      env: { ...process.env, ETCDCTL_API: "2" },
      encoding: "utf8",
    });
  try {
    await until(
      () =>
        fetch(`${client}/health`).then(
          ({ ok }) => ok,
          () => false,
        ),
      { what: "a healthy member" },
    );
    const backUp = (to: string) => run("etcdctl", "backup", "--data-dir", data, "--backup-dir", to);
    const { status, stderr } = backUp(copy);
    assert.equal(status, 0, stderr);
    assert.ok(existsSync(join(copy, "member", "snap", "db")));
    assert.equal(backUp(directory.path).status, 1, "the child's failure is the command's");
    const hashed = run("etcdutl", "hashkv", join(data, "member", "snap", "kvorum.mdb"));
    assert.match(hashed.stdout, /^\d+, 1, .*\n$/, hashed.stderr);
  } finally {
    member.kill("SIGKILL");
    await exited;
  }
});
