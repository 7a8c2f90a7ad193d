import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { Etcd } from "@kvorum/library";
import {
  HANG_LIMIT_MS,
  kvorumServer,
  repositoryRoot,
  TemporaryDirectory,
  withCluster,
} from "@kvorum/testkit";
import { startRestored, waitForRevision } from "./testing/backup-commands.ts";

const BOUNDARY = 2 ** 32;

test("a cluster crosses revision 2^32 with a watch, a compaction, a kill and a restore", async (t) => {
  const directory = TemporaryDirectory.create({ name: "large-revisions" });
  t.after(() => directory.remove());
  const connect = (endpoints: string) => {
    const etcd = new Etcd({ endpoints, timeoutMs: HANG_LIMIT_MS });
    t.after(() => etcd.close());
    return etcd;
  };
  const [snapshot, archive] = [
    join(directory.path, "snapshot.db"),
    `file://${directory.path}/archive`,
  ];

  await withCluster({ programs: [kvorumServer()!, kvorumServer()!] }, async (cluster) => {
    const [writer, victim] = [cluster.members[0]!, cluster.members[1]!];
    const original = connect(writer.clientUrl);
    const bump = BOUNDARY - 10 - (await original.put("old", "")).revision;
    await writeFile(snapshot, original.maintenance.snapshot());
    for (const member of cluster.members) {
      await member.kill();
      rmSync(member.dataDirectory, { recursive: true });
      execFileSync(
        join(repositoryRoot, "bin/etcdutl"),
        [
          "snapshot",
          "restore",
          snapshot,
          `--bump-revision=${bump}`,
          "--mark-compacted",
          `--name=${member.name}`,
          `--data-dir=${member.dataDirectory}`,
          `--initial-cluster=${member.bootstrap.initialCluster}`,
          `--initial-advertise-peer-urls=${member.peerUrl}`,
        ],
        { stdio: "pipe" },
      );
    }
    writer.flags = [
      `--backup-url=${archive}`,
      "--backup-segment-interval=100ms",
      "--backup-verify-interval=0",
    ];
    for (const member of cluster.members) member.launch();
    await cluster.allServing();
    const archived = (revision: number) =>
      waitForRevision([`--endpoints=${writer.clientUrl}`], revision);
    await archived(BOUNDARY - 10);

    const etcd = connect(victim.clientUrl);
    const changes = etcd.watch("key", { from: BOUNDARY - 9 })[Symbol.asyncIterator]();
    const writeAndWatch = async (first: number, last: number) => {
      for (let revision = first; revision <= last; revision++) {
        assert.equal((await etcd.put("key", `${revision}`)).revision, revision);
        assert.equal((await changes.next()).value?.revision, revision);
      }
    };
    await writeAndWatch(BOUNDARY - 9, BOUNDARY + 5);
    for (const revision of [BOUNDARY - 1, BOUNDARY])
      assert.equal(await etcd.get("key", { revision }), `${revision}`);
    await etcd.maintenance.compact(BOUNDARY + 1, { physical: true });

    await victim.kill();
    victim.launch();
    await cluster.allServing();
    await assert.rejects(etcd.get("key", { revision: BOUNDARY }), { code: "Compacted" });
    assert.equal(await etcd.get("key", { revision: BOUNDARY + 1 }), `${BOUNDARY + 1}`);
    await writeAndWatch(BOUNDARY + 6, BOUNDARY + 10);
    await changes.return();
    const { revision, compactRevision } = await cluster.agreement();
    assert.deepEqual([revision, compactRevision], [BOUNDARY + 10, BOUNDARY + 1]);
    await archived(revision);
  });

  await using restored = await startRestored([`--from=${archive}`, `--revision=${BOUNDARY + 8}`]);
  const etcd = connect(restored.member.clientUrl);
  const { value, createRevision, revision } = (await etcd.entry("key"))!;
  assert.deepEqual(
    [value, createRevision, revision],
    [`${BOUNDARY + 8}`, BOUNDARY - 9, BOUNDARY + 8],
  );
  assert.ok((await etcd.put("key", "new")).revision > BOUNDARY + 10);
});
