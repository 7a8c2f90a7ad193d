/**
 * A three-member cluster loses two members, and the survivor continues as a single-member cluster.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { freePorts, until } from "@kvorum/base/testing";
import { unreferencedTimers } from "@kvorum/http2";
import { openDatabaseFile } from "@kvorum/offline";
import type { etcdserverpb } from "@kvorum/proto";
import { dataLayout, NodeFileSystem } from "@kvorum/storage";
import { hasRestoreMark } from "@kvorum/store";
import { type ClusterMember, type ServerCommand, withCluster } from "@kvorum/testkit";
import { DataOwner, go, kvorum, skipWithoutBoth } from "./testing/data-owner.ts";

for (const initialProgram of ["kvorum", "go"] as const) {
  test(
    `--force-new-cluster keeps one of three ${initialProgram} members, with all data and IDs`,
    {
      skip:
        kvorum === null
          ? "packages/commands/etcd is not built"
          : initialProgram === "go" && skipWithoutBoth,
    },
    () => forceNewCluster(initialProgram === "go" ? go! : kvorum!),
  );
}

test(
  "--force-new-cluster keeps the last write before a crash, although the store lacks it",
  { skip: kvorum === null && "packages/commands/etcd is not built" },
  () =>
    withCluster({ programs: [kvorum!, kvorum!] }, async (cluster) => {
      const [member, other] = cluster.members as [ClusterMember, ClusterMember];
      const owner = new DataOwner(member);
      await cluster.agreement();
      await owner.put("last", "acknowledged");
      const before = await owner.state();
      await Promise.all([member.kill(), other.kill()]);
      other.isRemoved = true;
      member.flags = ["--force-new-cluster"];
      await owner.restartAs(kvorum!);
      const members = before.members.filter(({ ID }) => ID === member.id);
      assert.deepEqual(await owner.state(), { ...before, members });
      await member.kill();
      const ports = { fileSystem: new NodeFileSystem(), timers: unreferencedTimers };
      const database = openDatabaseFile(dataLayout(member.dataDirectory).lmdbFile, ports);
      assert.equal(hasRestoreMark(database.view), true);
      await database.close();
    }),
);

test(
  "--force-new-cluster fails on an added member that no leader has contacted",
  { skip: kvorum === null && "packages/commands/etcd is not built" },
  () =>
    withCluster({ programs: [kvorum!] }, async (cluster) => {
      const [first] = cluster.members as [ClusterMember];
      // This member listens at another port than the cluster dials, so it receives no message.
      const [unknownPort] = await freePorts(1);
      const added = await cluster.addMember(kvorum!, {
        isLearner: true,
        flags: [`--listen-peer-urls=http://127.0.0.1:${unknownPort}`],
      });
      await until(() =>
        fetch(`http://127.0.0.1:${unknownPort}/members`).then(
          ({ ok }) => ok,
          () => false,
        ),
      );
      await Promise.all([added.kill(), first.kill()]);
      added.flags = ["--force-new-cluster"];
      added.launch();
      await assert.rejects(added.serving());
      assert.match(added.output, /has not received its cluster's data yet/);
    }),
);

async function forceNewCluster(program: ServerCommand): Promise<void> {
  await withCluster({ programs: [program, program, program] }, async (cluster) => {
    const [member, ...others] = cluster.members as [ClusterMember, ...ClusterMember[]];
    const owner = new DataOwner(member);
    const owners = cluster.members.map((one) => new DataOwner(one));
    for (let i = 0; i < 60; i++) await owners[i % 3]!.put(`key-${i}`, `value ${i}`);
    await cluster.agreement();
    const before = await owner.state();
    await Promise.all(cluster.members.map((one) => one.kill()));
    for (const other of others) other.isRemoved = true;
    member.flags = ["--force-new-cluster"];
    await owner.restartAs(kvorum!);
    const after = await owner.state();
    const own = before.members.filter(({ ID }) => ID === member.id);
    assert.deepEqual(after, { ...before, members: own });
    await owner.put("alone", "it goes on");
    await member.kill();
    member.launch();
    await member.serving();
    await owner.put("alone", "after a restart");
    const joined = await cluster.addMember(kvorum!);
    await joined.serving();
    await cluster.agreement();
    const { members } = await new DataOwner(joined).call<etcdserverpb.MemberListResponse>(
      "Cluster/MemberList",
    );
    assert.deepEqual(members.map(({ ID }) => ID).sort(), [member.id, joined.id].sort());

    await member.kill();
    member.launch();
    await assert.rejects(member.serving());
    assert.match(member.output, /previous startup also had --force-new-cluster/);
    member.flags = [];
    member.launch();
    await member.serving();
    await owner.put("together", "without the flag");
    await Promise.all([member.kill(), joined.kill()]);
    joined.isRemoved = true;
    member.flags = ["--force-new-cluster"];
    member.launch();
    await member.serving();
    await owner.put("alone", "after a second recovery");
  });
}
