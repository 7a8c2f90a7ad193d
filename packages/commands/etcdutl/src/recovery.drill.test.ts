/**
 * Tests backup and recovery as described in etcd's documentation: snapshot a populated cluster,
 * lose all members, and restore three members from that file. The tests use Kvorum's tools alone,
 * and also mix them with the tools of the system's Go etcd in both directions.
 */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import type { etcdserverpb } from "@kvorum/proto";
import {
  type Cluster,
  findProgram,
  repositoryRoot,
  type ServerCommand,
  withCluster,
} from "@kvorum/testkit";
import { bytes, DataOwner, go, kvorum, skipWithoutBoth } from "./testing/data-owner.ts";

const etcdctl = [process.execPath, join(repositoryRoot, "bin/etcdctl")];
const etcdutl = [process.execPath, join(repositoryRoot, "bin/etcdutl")];
const BUMP = 1_000_000;

function run(command: readonly string[], ...words: readonly string[]): void {
  const [program, ...first] = command;
  const { status, stderr, error } = spawnSync(program!, [...first, ...words], {
    encoding: "utf8",
    env: { ...process.env, ETCDCTL_API: "3" },
  });
  assert.equal(status, 0, `${words.join(" ")}: ${stderr} ${error ?? ""}`);
}

/**
 * Saves a snapshot with one tool, wipes all members, restores with another tool and starts
 * `program`.
 */
async function recover(
  cluster: Cluster,
  tools: {
    readonly save: readonly string[];
    readonly restore: readonly string[];
    readonly program: ServerCommand;
    readonly flags?: readonly string[];
  },
): Promise<void> {
  const { members } = cluster;
  const file = join(members[0]!.dataDirectory, "..", "backup.db");
  run(tools.save, "--endpoints", members.at(-1)!.clientUrl, "snapshot", "save", file);
  await Promise.all(members.map((member) => member.wipe()));
  for (const member of members) {
    run(
      tools.restore,
      "snapshot",
      "restore",
      file,
      "--name",
      member.name,
      // Releases before 3.5 reject an existing directory.
      "--data-dir",
      `${member.dataDirectory}/new`,
      "--initial-cluster",
      member.bootstrap.initialCluster,
      "--initial-advertise-peer-urls",
      member.peerUrl,
      "--initial-cluster-token",
      "kvorum-test",
      ...(tools.flags ?? []),
    );
    member.command = tools.program;
    member.flags = ["--data-dir", `${member.dataDirectory}/new`];
    member.launch();
  }
  await cluster.allServing();
}

async function keysOf(owner: DataOwner): Promise<Pick<object, never>> {
  const { kvs, header } = await owner.call<etcdserverpb.RangeResponse>("KV/Range", {
    key: Uint8Array.of(0),
    rangeEnd: Uint8Array.of(0),
  });
  return { kvs, revision: header!.revision };
}

test("three members are restored from one snapshot, with every key at its original revision", {
  skip: kvorum === null ? "the programs are not built" : false,
}, async () => {
  await withCluster({ programs: [kvorum!, kvorum!, kvorum!] }, async (cluster) => {
    const owner = new DataOwner(cluster.members[0]!);
    for (let i = 0; i < 100; i++) await owner.put(`key-${i % 40}`, `value ${i}`);
    await owner.call("Lease/LeaseGrant", { ID: 77n, TTL: 3000 });
    await owner.put("leased", "x", 77n);
    const before = await keysOf(owner);
    await recover(cluster, { save: etcdctl, restore: etcdutl, program: kvorum! });
    assert.deepEqual(await keysOf(owner), before);
    const lease = await owner.call<etcdserverpb.LeaseTimeToLiveResponse>("Lease/LeaseTimeToLive", {
      ID: 77n,
      keys: true,
    });
    assert.deepEqual(lease.keys, [bytes("leased")]);
    await owner.put("after", "1");
    await cluster.agreement();
    const ids = new Set(cluster.members.map(({ id }) => id));
    assert.equal(ids.size, 3);
  });
});

test("after a revision bump, watchers are notified that earlier revisions are compacted", {
  skip: kvorum === null ? "the programs are not built" : false,
}, async () => {
  await withCluster({ programs: [kvorum!] }, async (cluster) => {
    const owner = new DataOwner(cluster.members[0]!);
    for (let i = 0; i < 10; i++) await owner.put("key", `value ${i}`);
    const flags = ["--bump-revision", String(BUMP), "--mark-compacted"];
    await recover(cluster, { save: etcdctl, restore: etcdctl, program: kvorum!, flags });
    const client = await cluster.members[0]!.control();
    const { header } = await client.invoke<etcdserverpb.PutResponse>(
      "KV/Put",
      { key: bytes("key"), value: bytes("new") },
      { timeoutMs: 5000 },
    );
    assert.equal(header!.revision, BUMP + 12);
    await assert.rejects(
      owner.call("KV/Range", { key: bytes("key"), revision: 11 }),
      /required revision has been compacted/,
    );
    const range = await owner.call<etcdserverpb.RangeResponse>("KV/Range", { key: bytes("key") });
    assert.equal(range.kvs[0]!.version, 11);
  });
});

const goEtcdctl = findProgram("etcdctl");

test("snapshots are interchangeable between Go's tools and Kvorum's", {
  skip: skipWithoutBoth || (goEtcdctl === null ? "not on PATH: etcdctl" : false),
}, async () => {
  await withCluster({ programs: [go!] }, async (cluster) => {
    const owner = new DataOwner(cluster.members[0]!);
    for (let i = 0; i < 100; i++) await owner.put(`key-${i % 30}`, `value ${i}`);
    const expected = await keysOf(owner);
    const target = ["--target-version", "3.4"];
    for (const [save, restore, program, flags] of [
      [[goEtcdctl!], etcdutl, kvorum!, []],
      [etcdctl, [goEtcdctl!], go!, []],
      [[goEtcdctl!], [goEtcdctl!], kvorum!, []],
      [[goEtcdctl!], etcdutl, go!, target],
    ] as const) {
      await recover(cluster, { save, restore, program, flags });
      assert.deepEqual(await keysOf(owner), expected, `${save} ${restore} ${program.label}`);
    }
  });
});
