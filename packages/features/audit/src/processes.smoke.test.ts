/** The audit log of member processes: in a cluster with Go etcd, and on a pipe. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { Etcd } from "@kvorum/library";
import {
  Cluster,
  freePorts,
  kvorumServer,
  referenceServer,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { enableAuth } from "@kvorum/testkit/features";

const TIMEOUTS = { timeoutMs: 120_000, connectTimeoutMs: 120_000 };
const go = referenceServer();

test("--audit-applied logs the writes that a Go member served, with their user", {
  skip: go === null && "not on PATH: etcd",
}, async (t) => {
  using directory = TemporaryDirectory.create({ name: "audit" });
  const path = join(directory.path, "audit.log");
  const kvorum = kvorumServer()!;
  const audited = {
    ...kvorum,
    argv: [...kvorum.argv, `--audit-log-path=${path}`, "--audit-applied"] as const,
  };
  const cluster = await Cluster.start({ programs: [go!, audited], flags: ["--bcrypt-cost=4"] });
  t.after(() => cluster.dispose());
  const endpoints = cluster.members[0]!.clientUrl;
  const anonymous = new Etcd({ endpoints, ...TIMEOUTS });
  const alice = new Etcd({ endpoints, user: "alice", password: "secret", ...TIMEOUTS });
  t.after(() => [anonymous, alice].map((etcd) => etcd.close()));
  await enableAuth(anonymous);
  await alice.put("alice/a", "VALUE");
  await alice.deleteAll({ prefix: "alice/" });
  await until(() => /DeleteRange.*\n/.test(readFileSync(path, "utf8")));
  const text = readFileSync(path, "utf8");
  assert.match(
    text,
    /"user":"alice","auth":"none","api":"raft","method":"DeleteRange",.*"key":"alice\/",.*"count":1,"code":"OK"/,
  );
  assert.match(text, /"user":"alice","auth":"basic","api":"raft","method":"Authenticate"/);
  assert.doesNotMatch(text, /secret|VALUE|\$2/);
});

test("a stalled reader of stdout blocks neither requests nor shutdown", async (t) => {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`) as [
    string,
    string,
  ];
  const [program, ...words] = kvorumServer()!.argv;
  const flags = [
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
  ];
  const child = spawn(program!, [...words, ...flags, "--in-memory", "--audit-log-path=-"], {
    stdio: ["ignore", "pipe", "ignore"],
  });
  t.after(() => child.kill("SIGKILL"));
  const etcd = new Etcd({ endpoints: client, ...TIMEOUTS });
  t.after(() => etcd.close());
  // Each batch exceeds the combined capacity of the pipe and the unread stream's buffer.
  for (let batch = 0; batch < 3; batch++) {
    await Promise.all(
      Array.from({ length: 150 }, (_, i) => etcd.put(`${i}`.padEnd(4000, "k"), "")),
    );
  }
  await until(() => child.stdout.readableLength > 0);
  assert.match(String(child.stdout.read()), /^\{"ts":.*"method":"Start"\}\n/);
  etcd.close();
  child.kill("SIGTERM");
  await once(child, "exit");
});
