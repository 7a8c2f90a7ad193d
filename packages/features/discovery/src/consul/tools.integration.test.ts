/** Unmodified programs that need sessions and transactions. Everything stays on loopback. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { PeerProcess, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import { startWithChecker, startWithConsul } from "./testing/consul-member.ts";
import { startVault } from "./testing/vault.ts";

function pathsIn(t: TestContext): (name: string) => string {
  const directory = TemporaryDirectory.create({ name: "consul-tools" });
  t.after(() => directory.remove());
  return (name) => join(directory.path, name);
}

async function consul(port: number, ...args: string[]): Promise<string> {
  const env = { PATH: process.env["PATH"], CONSUL_HTTP_ADDR: `127.0.0.1:${port}` };
  return (await promisify(execFile)("consul", args, { env })).stdout;
}

test("consul lock runs one command at a time, as a lock and as a semaphore", {
  skip: skipWithout("consul"),
}, async (t) => {
  const { etcd, port } = await startWithConsul(t);
  const log = pathsIn(t)("log");
  const command = `echo in >> '${log}'; sleep 0.3; echo out >> '${log}'`;
  await Promise.all([1, 2, 3].map(() => consul(port, "lock", "-child-exit-code", "job", command)));
  assert.equal(readFileSync(log, "utf8"), "in\nout\n".repeat(3));
  writeFileSync(log, "");
  await Promise.all([1, 2, 3].map(() => consul(port, "lock", "-n=2", "pool", command)));
  assert.doesNotMatch(readFileSync(log, "utf8"), /^in\nin\nin/);
  assert.equal(readFileSync(log, "utf8").length, "in\nout\n".length * 3);
  assert.equal(await etcd.count({ prefix: "consul/job/" }), 0);
});

test("consul kv import restores an export with its flags, and consul members lists the member", {
  skip: skipWithout("consul"),
}, async (t) => {
  const { etcd, port } = await startWithConsul(t);
  const path = pathsIn(t)("kv.json");
  const entries = [
    { key: "app/", flags: 0, value: "" },
    { key: "app/a b", flags: 0, value: btoa("plain") },
    { key: "app/flagged", flags: 42, value: btoa("\0\xff") },
  ];
  writeFileSync(path, JSON.stringify(entries));
  await consul(port, "kv", "import", `@${path}`);
  assert.deepEqual(JSON.parse(await consul(port, "kv", "export")), entries);
  assert.equal(await etcd.get("consul/app/a b"), "plain");
  assert.match(await consul(port, "members"), /127\.0\.0\.1:\d+ +alive +server .* dc1/);
});

test("consul-template -dedup renders on a follower, which takes over from the leader", {
  skip: skipWithout("consul-template"),
}, async (t) => {
  const { ok, port, register } = await startWithConsul(t);
  const path = pathsIn(t);
  writeFileSync(path("in"), '{{ key "color" }}{{ range service "web" }} {{ .Address }}{{ end }}');
  await ok("PUT kv/color", { body: "red" });
  await register({ Name: "web", Address: "10.0.0.7" });
  const start = (name: string) => {
    const flags = [
      `-consul-addr=127.0.0.1:${port}`,
      "-dedup",
      "-log-level=info",
      `-template=${path("in")}:${path(name)}`,
    ];
    const peer = new PeerProcess("consul-template", flags);
    t.after(() => peer.stop());
    const renders = (text: string) =>
      peer.eventually(async () => assert.equal(readFileSync(path(name), "utf8"), text));
    return { peer, renders };
  };
  const leader = start("first");
  await leader.renders("red 10.0.0.7");
  const follower = start("second");
  await follower.renders("red 10.0.0.7");
  await ok("PUT kv/color", { body: "blue" });
  await follower.renders("blue 10.0.0.7");
  assert.match(leader.peer.output, /acquired lock/);
  assert.doesNotMatch(follower.peer.output, /acquired lock/);
  await leader.peer.stop("SIGINT");
  await ok("PUT kv/color", { body: "green" });
  await follower.renders("green 10.0.0.7");
});

test("Vault stores its data, registers itself and fails over", {
  skip: skipWithout("vault"),
}, async (t) => {
  const { ok, port } = await startWithChecker(t);
  const start = async () => {
    const { peer, call, port: vaultPort } = await startVault(t, port);
    const isActive = () =>
      peer.eventually(async () => {
        const { json } = await ok("GET health/service/vault?passing&tag=active");
        assert.deepEqual(
          json.map((one: { Service: { Port: number } }) => one.Service.Port),
          [vaultPort],
        );
      });
    return { peer, call, isActive };
  };
  const [first, second] = [await start(), await start()];
  const { keys, root_token: token } = await first.call("sys/init", "", {
    secret_shares: 1,
    secret_threshold: 1,
  });
  await first.call("sys/unseal", "", { key: keys[0] });
  await first.isActive();
  await second.call("sys/unseal", "", { key: keys[0] });
  await first.call("sys/mounts/kv", token, { type: "kv" });
  await first.call("kv/db", token, { password: "pw" });
  await first.peer.stop("SIGTERM");
  await second.isActive();
  assert.deepEqual((await second.call("kv/db", token)).data, { password: "pw" });
});
