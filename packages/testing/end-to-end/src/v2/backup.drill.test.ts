/**
 * Checks that a new Kvorum or Go etcd cluster can be started from an `etcdctl backup` of a running
 * or stopped member. The new cluster must contain every write that was acknowledged before the
 * backup.
 */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { rmdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import {
  kvorumServer,
  MemberProcess,
  referenceServer,
  repositoryRoot,
  type ServerCommand,
} from "@kvorum/testkit";
import { send } from "./compare-v2.ts";

const run = promisify(execFile);
const etcdctl = join(repositoryRoot, "bin/etcdctl");
const key = { path: "/v2/keys/a/b" };

/**
 * Starts a cluster from a backup of `old`. Returns the new cluster's v2 key and v3 key, as printed
 * by etcdctl.
 */
async function startedFrom(
  old: MemberProcess,
  command: ServerCommand,
  options: readonly string[],
): Promise<{ v2: string; v3: string; clusterId: string | undefined }> {
  const flags = ["--force-new-cluster", "--enable-v2"];
  const copy = await MemberProcess.prepare({ command, flags });
  try {
    rmdirSync(copy.dataDirectory);
    const directories = ["--data-dir", old.dataDirectory, "--backup-dir", copy.dataDirectory];
    await run(etcdctl, ["backup", ...options, ...directories]);
    await copy.start();
    const read = await send(copy.clientUrl, { ...key, method: "GET" });
    const { stdout } = await run(etcdctl, ["--endpoints", copy.clientUrl, "get", "k"]);
    const clusterId = read.headers["x-etcd-cluster-id"];
    return { v2: read.body, v3: stdout, clusterId: String(clusterId) };
  } finally {
    await copy.dispose();
  }
}

test("a backup starts a new cluster with all keys", { timeout: 180_000 }, async () => {
  const old = await MemberProcess.start({ command: kvorumServer()! });
  const reference = referenceServer();
  try {
    await run(etcdctl, ["--endpoints", old.clientUrl, "put", "k", "v"]);
    const write = (value: string) =>
      send(old.clientUrl, { ...key, method: "PUT", body: `value=${value}` });
    const oldId = String((await write("first")).headers["x-etcd-cluster-id"]);
    await write("while it runs");
    const live = await startedFrom(old, kvorumServer()!, ["--with-v3"]);
    assert.match(live.v2, /"value":"while it runs"/);
    assert.equal(live.v3, "k\nv\n");
    assert.notEqual(live.clusterId, oldId);
    const alone = await startedFrom(old, kvorumServer()!, []);
    assert.match(alone.v2, /"value":"while it runs"/);
    assert.equal(alone.v3, "");
    await write("at the end");
    await old.stop();
    for (const command of [kvorumServer()!, ...(reference === null ? [] : [reference])]) {
      const copy = await startedFrom(old, command, ["--with-v3"]);
      assert.match(copy.v2, /"value":"at the end"/, command.label);
      assert.equal(copy.v3, "k\nv\n", command.label);
    }
  } finally {
    await old.dispose();
  }
});
