/** The cases in which `kvorum recover` and `kvorum repair` must leave a member of a cluster alone. */

import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { test } from "node:test";
import {
  type ClusterMember,
  clusterPrograms,
  OpensslCa,
  skipWithout,
  skipWithoutPrograms,
  TemporaryDirectory,
  withCluster,
} from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { corrupt, digestOf, put, readAll, repair, restart, storeOf, walOf } from "./damage.ts";

const skip = skipWithout("openssl") || skipWithoutPrograms(["go-3.7"]);

async function drill(hasTls: boolean) {
  using directory = TemporaryDirectory.create({ name: "refusals" });
  const ca = new OpensslCa(directory.path);
  const { cert, key } = ca.issue({
    name: "peer",
    commonName: "peer",
    alternativeNames: "IP:127.0.0.1",
  });
  const identity = hasTls ? [`--peer-cert-file=${cert}`, `--peer-key-file=${key}`] : [];
  const flags = hasTls
    ? [
        ...identity,
        `--cert-file=${cert}`,
        `--key-file=${key}`,
        `--peer-trusted-ca-file=${ca.cert}`,
        "--peer-client-cert-auth",
      ]
    : [];
  const refuses = async (member: ClusterMember, reason: RegExp, more = identity) => {
    const before = digestOf(walOf(member));
    const { stderr } = await runKvorum([
      "recover",
      "--apply",
      "--data-dir",
      member.dataDirectory,
      ...more,
    ]);
    assert.match(stderr, reason);
    assert.equal(digestOf(walOf(member)), before);
  };
  // Of four voters, three are a quorum, and two are not.
  const programs = clusterPrograms(["kvorum", "kvorum", "kvorum", "go-3.7"]);
  await withCluster({ programs, flags, hasTls }, async (cluster) => {
    const [local, second, third, go] = cluster.members as [
      ClusterMember,
      ClusterMember,
      ClusterMember,
      ClusterMember,
    ];
    await cluster.moveLeader(second);
    const outdated = `${directory.path}/wal`;
    await local.stop();
    cpSync(walOf(local), outdated, { recursive: true });
    await restart(local);
    await put(local, "key", "a value");
    await local.stop();
    await put(second, "newer", "");
    const damaged = { dataDirectory: `${directory.path}/damaged` } as ClusterMember;
    cpSync(local.dataDirectory, damaged.dataDirectory, { recursive: true });
    rmSync(walOf(damaged), { recursive: true });
    const plans = async (kind: string, more = ["--others-lost"]) =>
      assert.equal((await repair(damaged, ...identity, ...more)).plan?.kind, kind);

    await Promise.all([refuses(local, /confirms a quorum/), plans("replace")]);
    if (hasTls) await refuses(local, /m[234] may be running.*--peer-cert-file/, []);
    await third.kill();
    await Promise.all([refuses(local, /3 of 4 voters survive/), plans("recover")]);
    go.pause();
    await Promise.all([
      refuses(third, /m4 may be running/),
      refuses(local, /m2 has a newer log/, [...identity, "--assume-lost=m4"]),
    ]);
    go.resume();
    second.pause();
    await Promise.all([
      refuses(third, /m2 may be running/),
      refuses(local, /m4 is running and may have a newer log/, [...identity, "--assume-lost=m2"]),
    ]);
    await go.kill();
    await plans("undecided");
    await second.kill();
    await refuses(go, /data of a Go member/);
    await refuses(local, /but the WAL ends at/, [`--wal-dir=${outdated}`]);
    await refuses(local, /does not belong to the store/, [`--wal-dir=${walOf(second)}`]);
    rmSync(`${local.dataDirectory}/member/kvorum.id`);
    await refuses(local, /does not belong to the store/, [`--wal-dir=${walOf(second)}`]);
    corrupt(storeOf(local), "a value");
    await refuses(local, /checksum.*kvorum repair/s);

    await plans("undecided", []);
    await plans("store");
    local.flags = [...flags, `--data-dir=${damaged.dataDirectory}`];
    await restart(local);
    assert.deepEqual([...(await readAll(local))], [["key", "a value"]]);
  });
}

test("recover and repair refuse when in doubt", { skip, concurrency: true }, async (t) => {
  await Promise.all([
    t.test("without TLS", () => drill(false)),
    t.test("with TLS", () => drill(true)),
  ]);
});
