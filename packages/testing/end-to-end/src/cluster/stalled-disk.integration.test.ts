/** Stalls the syncs of one real member. docs/decisions/0015. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { IS_DRILL, seedSetting, testSeed } from "@kvorum/base/testing";
import type { etcdserverpb as pb } from "@kvorum/proto";
import {
  buildRelease,
  type Cluster,
  type ClusterMember,
  clusterPrograms,
  HANG_LIMIT_MS,
  kvorumServer,
  SystemCallFaults,
  skipWithout,
  skipWithoutPrograms,
  skipWithoutRelease,
  TemporaryDirectory,
  until,
  withCluster,
} from "@kvorum/testkit";
import { scrape } from "../monitoring/scrape.ts";

const skip = skipWithout("strace");
const three = () => clusterPrograms(["kvorum", "kvorum", "kvorum"]);
const patient = { timeoutMs: HANG_LIMIT_MS };
/** A busy host must not cause an election, after which a stalled member receives no more entries. */
const flags = ["--heartbeat-interval=100", "--election-timeout=3000"];

function stall({ pid, dataDirectory }: ClusterMember, scope: "disk" | "wal" = "disk") {
  const wal = join(dataDirectory, "member", "wal");
  const paths = scope === "wal" ? readdirSync(wal).map((name) => join(wal, name)) : [];
  return SystemCallFaults.attach(pid!, {
    calls: "fsync,fdatasync",
    effect: "delay_enter=600s",
    paths,
  });
}

/** Returns the last revision. */
async function write(member: ClusterMember, count: number): Promise<number> {
  const client = await member.control();
  let revision = 0;
  for (let i = 0; i < count; i++) {
    revision = (
      await client.invoke<pb.PutResponse>("KV/Put", { key: Buffer.from(`k${i}`) }, patient)
    ).header!.revision;
  }
  return revision;
}

/** Moves the leadership, and waits until the leader replicates to every member. */
async function lead(cluster: Cluster, leader: ClusterMember): Promise<void> {
  await cluster.moveLeader(leader);
  for (const member of cluster.members) await write(member, 2);
}

test("a stalled follower serves writes and logins, and reports the stall to operators", {
  skip,
}, async (t) => {
  const directory = TemporaryDirectory.create({ name: "audit" });
  t.after(() => directory.remove());
  await withCluster({ programs: three(), flags }, async (cluster) => {
    const leader = await cluster.leader();
    const [sick, healthy] = (await cluster.followers()) as [ClusterMember, ClusterMember];
    await sick.stop();
    sick.flags = [...flags, `--audit-log-path=${directory.path}/audit`, "--snapshot-count=10"];
    sick.launch();
    await sick.serving();
    await lead(cluster, leader);
    const get = async (path: string) => (await fetch(sick.clientUrl + path)).status;
    {
      await using _stall = await stall(sick);
      await write(sick, 600);
      await until(() => sick.output.includes("disk is stalled"), { what: "the warning" });
      const probes = [
        "/readyz",
        "/health",
        "/health?exclude=DISK_STALLED",
        "/health?serializable=true",
        "/livez",
      ];
      assert.deepEqual(await Promise.all(probes.map(get)), [503, 503, 200, 200, 200]);
      const age = async () => (await scrape(sick.clientUrl)).get("kvorum_wal_sync_age_seconds")!;
      // By then, the restarted member has been connected for long enough to count as active.
      await until(async () => (await age()) > 7, { what: "an old sync", intervalMs: 200 });
      assert.equal((await scrape(sick.clientUrl)).get("kvorum_isolated"), 0);
      const other = await healthy.control();
      const add = () => other.invoke("Cluster/MemberAdd", { peerURLs: [leader.peerUrl] }, patient);
      await assert.rejects(add(), /unhealthy cluster/);

      const client = await sick.control();
      const root = { name: "root", password: "secret" };
      await client.invoke("Auth/UserAdd", root, patient);
      await client.invoke("Auth/UserGrantRole", { user: "root", role: "root" }, patient);
      await client.invoke("Auth/AuthEnable", {}, patient);
      assert.notEqual(
        (await client.invoke<pb.AuthenticateResponse>("Auth/Authenticate", root, patient)).token,
        "",
      );
      // Older releases of libuv do not name their threads.
      const tasks = `/proc/${sick.pid}/task`;
      const pool = readdirSync(tasks).filter(
        (id) => readFileSync(`${tasks}/${id}/comm`, "utf8") === "libuv-worker\n",
      );
      assert.ok(pool.length === 0 || pool.length >= 12, `${pool.length} pool threads`);
    }
    await until(() => sick.output.includes("disk is no longer stalled"), { what: "the recovery" });
    assert.equal(await get("/readyz"), 200);
  });
});

test("this and the last release recover the files of a member that was killed during a stall", {
  skip: skip || skipWithoutRelease(),
}, async (t) => {
  const seed = testSeed(1);
  t.diagnostic(seedSetting(seed));
  const random = new SeededRandom(seed);
  const released = (await buildRelease()).server;
  const eager = [...flags, "--snapshot-count=20", "--backend-batch-limit=5"];
  await withCluster({ programs: three(), flags: eager }, async (cluster) => {
    for (let kills = 0; kills < (IS_DRILL ? 100 : 2); kills++) {
      const sick = cluster.members[kills % 3]!;
      await lead(cluster, kills % 2 === 0 ? sick : cluster.members[(kills + 1) % 3]!);
      const faults = await stall(sick, kills % 4 < 2 ? "wal" : "disk");
      const revision = await write(sick, 10 + random.below(50));
      await Promise.all([sick.kill(), faults.detach()]);
      for (const command of kills % 5 === 0 ? [released, kvorumServer()!] : [kvorumServer()!]) {
        if (sick.isUp) await sick.kill();
        sick.command = command;
        sick.launch();
        await sick.serving();
        assert.equal((await cluster.agreement()).revision, revision);
      }
    }
  });
});

const MIXED = ["go-3.7", "kvorum", "kvorum"] as const;

test("a mixed cluster hides a stall under a Go leader, and outlasts a stalled Go follower", {
  skip: skip || skipWithoutPrograms(MIXED),
}, async () => {
  await withCluster({ programs: clusterPrograms(MIXED), flags }, async (cluster) => {
    const [go, kvorum] = cluster.members as [ClusterMember, ClusterMember];
    for (const [leader, sick, count] of [
      [go, kvorum, 100],
      [kvorum, go, 600],
    ] as const) {
      await lead(cluster, leader);
      const faults = await stall(sick);
      const revision = await write(kvorum, count);
      await faults.detach();
      assert.equal((await cluster.agreement()).revision, revision);
    }
  });
});
