/**
 * Reproduces the problems that involve several members. The test numbers refer to the causes in
 * docs/spec/doctor.md.
 */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { startEtcd } from "@kvorum/test-server";
import {
  buildRelease,
  Cluster,
  type ClusterOptions,
  kvorumServer,
  referenceServer,
  repositoryRoot,
  skipWithoutRelease,
  TemporaryDirectory,
} from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { connect, doctor, during, expectFinding, TIMEOUTS, times } from "../../testing/doctor.ts";

const kvorum = kvorumServer()!;
const go = referenceServer();
/** In later releases, a member whose keys differ from a quorum's exits. */
const SERVES_DIVERGED = { version: "0.13.0", commit: "b4620df7" };

async function start(t: TestContext, options: Partial<ClusterOptions> = {}) {
  const cluster = await Cluster.start({ programs: [kvorum, kvorum, kvorum], ...options });
  t.after(() => cluster.dispose());
  return { cluster, url: cluster.members[0]!.clientUrl };
}

const command = (name: string, ...args: string[]) =>
  promisify(execFile)(join(repositoryRoot, "bin", name), args);

for (const [label, program] of [
  ["Kvorum", kvorum],
  ["Go etcd", go],
] as const) {
  test(`a healthy, busy cluster of ${label} has no findings`, {
    skip: program === null && "not on PATH: etcd",
  }, async (t) => {
    const { url } = await start(t, {
      programs: [program!, program!, program!],
      flags: [
        "--auto-compaction-retention=1h",
        "--heartbeat-interval=200",
        "--election-timeout=4000",
      ],
    });
    const etcd = connect(t, url);
    const watching = (async () => {
      for await (const _change of etcd.watch({ prefix: "app/" }));
    })().catch(() => {});
    const work = async (round: number) => {
      const { ID } = await etcd.raw.lease.grant({ TTL: 600 });
      await etcd.raw.kv.put({ key: `sessions/${round}`, lease: ID });
      await times(50, (i) => etcd.put(`app/${i % 5}/${(round * 50 + i) % 2000}`, "x".repeat(256)));
      await etcd.raw.kv.range({ key: "app/", rangeEnd: "app0", limit: 100 });
      await etcd.raw.lease.revoke({ ID });
    };
    await work(0);
    // Other tests may starve these members of CPU and disk, which doctor would rightly report.
    const examine = async () => {
      const result = await doctor(url, "--window=3s", "--deep", "--tolerance=1000");
      assert.deepEqual(result.findings, []);
      assert.equal(result.exit, 0);
      return result.checks.filter(({ status }) => status !== "ok").map(({ id }) => id);
    };
    const unchecked = await during(work, async () => {
      // On a slow host, one window may have too few disk samples, or end before the watch starts.
      for (let attempt = 1; ; attempt++) {
        const ids = await examine();
        if (attempt === 10 || !ids.some((id) => id === "disk" || id === "writers")) return ids;
      }
    });
    // Go etcd exports no queue metrics.
    assert.deepEqual(unchecked, [...(label === "Kvorum" ? [] : ["queues"]), "callers", "backups"]);
    etcd.close();
    await watching;
  });
}

describe("doctor on a cluster", { concurrency: 2 }, () => {
  test("a slow network", async (t) => {
    const { cluster, url } = await start(t, { relaySeed: 1 });
    cluster.relays[2]!.setDelay({ baseMs: 120, jitterMs: 0 });
    await expectFinding("network", /network (of|from m[12] to) m3 is slow/, url);
  });

  test("leftovers, a stopped member, a wiped member and a lost quorum", async (t) => {
    const { cluster, url } = await start(t, { programs: [kvorum, go ?? kvorum, kvorum] });
    const [, second, third] = cluster.members as [
      unknown,
      Cluster["members"][0],
      Cluster["members"][0],
    ];
    if (go !== null) await expectFinding("membership", /different versions/, url);

    await third.stop();
    const stopped = await doctor(url, "--data-dir", third.dataDirectory);
    assert.ok(stopped.findings.some(({ summary }) => summary === "m3 does not respond"));
    assert.equal(stopped.checks.find(({ id }) => id === "identity")!.status, "ok");

    await third.wipe();
    const offline = await runKvorum(["doctor", "--data-dir", third.dataDirectory]);
    assert.deepEqual(
      [offline.exit, /CRITICAL: .* holds no member/.test(offline.stdout)],
      [2, true],
    );
    third.bootstrap = { initialCluster: `m3=${third.peerUrl}`, state: "new" };
    third.flags = ["--heartbeat-interval=50"];
    third.launch();
    await third.serving();
    const split = await expectFinding("identity", /different clusters/, url);
    assert.match(split.commands[0]!, /--join-replace=m3/);
    assert.match(
      (await runKvorum(["doctor", "--data-dir", third.dataDirectory])).stderr,
      /a member is running/,
    );
    await third.stop();
    await expectFinding(
      "identity",
      /belongs to another cluster/,
      url,
      "--data-dir",
      third.dataDirectory,
    );

    await second.kill();
    const lost = await expectFinding("availability", /cluster has no leader/, url);
    assert.match(lost.evidence, /1 of 3 voters respond, and a quorum is 2/);
  });

  test("members that were restored from different snapshots, and an unstarted voter", {
    skip: skipWithoutRelease(SERVES_DIVERGED),
  }, async (t) => {
    using directory = TemporaryDirectory.create({ name: "doctor" });
    const snapshots = await times(2, async (i) => {
      const server = await startEtcd();
      t.after(() => server.stop());
      await server.client().put("key", `value ${i}`);
      const path = join(directory.path, `${i}.db`);
      await command(
        "etcdctl",
        "snapshot",
        "save",
        path,
        `--endpoints=${server.endpoints[0]}`,
        ...TIMEOUTS,
      );
      return path;
    });
    const { server } = await buildRelease(SERVES_DIVERGED);
    const { cluster, url } = await start(t, {
      programs: [server, server, server],
      flags: ["--strict-reconfig-check=false"],
    });
    await Promise.all(cluster.members.map((member) => member.kill()));
    await times(3, async (i) => {
      const { name, dataDirectory, peerUrl, bootstrap } = cluster.members[i]!;
      rmSync(dataDirectory, { recursive: true });
      await command(
        "etcdutl",

        "snapshot",
        "restore",
        snapshots[i === 2 ? 1 : 0]!,
        "--name",
        name,
        "--data-dir",
        dataDirectory,

        "--initial-cluster",
        bootstrap.initialCluster,
        "--initial-advertise-peer-urls",
        peerUrl,
      );
    });
    cluster.members[1]!.flags = ["--strict-reconfig-check=false", "--max-txn-ops=256"];
    for (const member of cluster.members) member.launch();
    await cluster.allServing();
    const unused = await cluster.place(3);
    await connect(t, url).raw.cluster.memberAdd({
      peerURLs: [`http://127.0.0.1:${unused.peerPort}`],
    });
    await Promise.all([
      expectFinding("consistency", /The data of m3 differs/, url, "--deep"),
      expectFinding("membership", /voter .* has never started/, url),
      expectFinding("settings", /--max-txn-ops differs/, url),
    ]);
  });
});
