/**
 * The comparison of histories stops no member during a rolling upgrade, with frequent compactions
 * and with members that need a snapshot or many entries.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { utf8ToBytes } from "@kvorum/base";
import type { etcdserverpb } from "@kvorum/proto";
import {
  buildRelease,
  type Cluster,
  findProgram,
  kvorumServer,
  LAST_RELEASE,
  type ServerCommand,
  skipWithout,
  skipWithoutRelease,
  withCluster,
} from "@kvorum/testkit";

/** Puts and deletes keys, and compacts at or just below the current revision. */
async function write(cluster: Cluster, count: number): Promise<void> {
  const client = await (await cluster.leader()).control();
  for (let at = 1; at <= count; at++) {
    const key = utf8ToBytes(`key${at % 37}`);
    const [method, request] =
      at % 5 === 0 ? ["KV/DeleteRange", { key }] : ["KV/Put", { key, value: key }];
    const { header } = await client.invoke<etcdserverpb.PutResponse>(method, request);
    if (at % 100 === 0)
      await client.invoke("KV/Compact", { revision: header!.revision - (at % 3) });
  }
}

async function upgrade(old: ServerCommand): Promise<void> {
  const flags = ["--snapshot-count=1000"];
  await withCluster({ programs: [old, old, old], flags }, async (cluster) => {
    await write(cluster, 300);
    for (const [index, member] of cluster.members.entries()) {
      await member.stop();
      // The first member misses more entries than any release keeps for a follower.
      await write(cluster, [7000, 600, 0][index]!);
      member.command = kvorumServer()!;
      member.launch();
      await Promise.all([member.serving(), write(cluster, 300)]);
      await member.stop();
      member.launch();
      await member.serving();
      // The members compare themselves again a second after a peer has connected.
      await setTimeout(2500);
      assert.equal(cluster.up.length, 3);
      await write(cluster, 100);
    }
    await cluster.agreement();
    for (const { output } of cluster.members)
      assert.doesNotMatch(output, /inconsistency|different hash values|keys differ|CORRUPT/);
  });
}

test(`from ${LAST_RELEASE.version}`, { skip: skipWithoutRelease() }, async () => {
  await upgrade((await buildRelease()).server);
});

for (const name of ["etcd", "etcd-3.5", "etcd-3.6", "etcd-3.7"]) {
  test(`from Go's ${name}`, { skip: skipWithout(name) }, async () => {
    await upgrade({ label: name, argv: [findProgram(name)!], isKvorum: false });
  });
}
