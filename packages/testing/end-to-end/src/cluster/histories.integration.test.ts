/** Members that were restored from different data never serve together. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { repositoryRoot, until } from "@kvorum/base/testing";
import { keptStorePaths } from "@kvorum/storage";
import { type Cluster, type ClusterMember, kvorumServer, withCluster } from "@kvorum/testkit";

const run = async (command: string, ...args: string[]): Promise<string> =>
  (await promisify(execFile)(join(repositoryRoot, "bin", command), args)).stdout;

async function put(member: ClusterMember, key: string): Promise<void> {
  const url = `${member.clientUrl}/api/v1/keys/${key}`;
  await until(async () => (await fetch(url, { method: "PUT", body: "value" })).ok);
}

const read = async (member: ClusterMember, key: string): Promise<number> =>
  (await fetch(`${member.clientUrl}/api/v1/keys/${key}`)).status;

async function restore(member: ClusterMember, file: string): Promise<void> {
  await run(
    "etcdutl",
    ...["snapshot", "restore", file, "--skip-hash-check", `--name=${member.name}`],
    `--data-dir=${member.dataDirectory}`,
    `--initial-cluster=${member.bootstrap.initialCluster}`,
    `--initial-advertise-peer-urls=${member.peerUrl}`,
  );
}

/** Restores the first member, without starting it, and starts the others without data. */
async function restoreOnlyFirst(cluster: Cluster): Promise<[ClusterMember, ClusterMember]> {
  const [first, ...others] = cluster.members as [ClusterMember, ...ClusterMember[]];
  for (let count = 0; count < 20; count++) await put(first, "precious");
  const file = `${first.logPath}.db`;
  await run("etcdctl", `--endpoints=${first.clientUrl}`, "snapshot", "save", file);
  for (const member of cluster.members) await member.kill();
  for (const member of cluster.members) await member.wipe();
  await restore(first, file);
  for (const member of others) member.launch();
  await cluster.allServing();
  return [first, others[0]!];
}

const programs = [kvorumServer()!, kvorumServer()!, kvorumServer()!];
const TOKEN = "--initial-cluster-token=etcd-cluster";

test("a member that differs from a quorum exits at every startup, until it is recovered", async () => {
  await withCluster({ programs, flags: [TOKEN] }, async (cluster) => {
    const [odd, other] = await restoreOnlyFirst(cluster);
    for (const reason of [/has other keys/, /no quorum confirms/]) {
      odd.launch();
      assert.equal((await odd.exited).code, 1);
      assert.match(odd.output, reason);
      assert.doesNotMatch(odd.output, /ready to serve client requests/);
      await put(other, "later");
    }
    for (const member of cluster.up) await member.kill();
    await run("kvorum", "recover", `--data-dir=${odd.dataDirectory}`, "--apply");
    odd.launch();
    await odd.serving();
    assert.deepEqual([await read(odd, "precious"), await read(odd, "later")], [200, 404]);
  });
});

test("a store that a snapshot of another history replaces is kept, and can be restored", async () => {
  const flags = [TOKEN, "--snapshot-count=5", "--snapshot-catchup-entries=1"];
  await withCluster({ programs, flags }, async (cluster) => {
    const [odd, other] = await restoreOnlyFirst(cluster);
    for (let count = 0; count < 40; count++) await put(other, "later");
    // After a restart, a log starts at the member's last snapshot.
    for (const member of cluster.up) {
      await until(() =>
        /saved snapshot to disk","snapshot-index":([3-9]\d|\d{3})/.test(member.output),
      );
      await member.stop();
      member.launch();
      await member.serving();
    }
    odd.launch();
    await odd.serving();
    assert.equal(await read(odd, "later"), 200);
    const metrics = await (await fetch(`${odd.clientUrl}/metrics`)).text();
    assert.match(metrics, /^kvorum_diverged_store 1$/m);

    const copy = `${odd.logPath}.mdb`;
    await promisify(execFile)("cp", [keptStorePaths(odd.dataDirectory).diverged, copy]);
    for (const member of cluster.members) await member.kill();
    await odd.wipe();
    odd.bootstrap = { initialCluster: `${odd.name}=${odd.peerUrl}`, state: "new" };
    await restore(odd, copy);
    odd.launch();
    await odd.serving();
    assert.equal(await read(odd, "precious"), 200);
  });
});
