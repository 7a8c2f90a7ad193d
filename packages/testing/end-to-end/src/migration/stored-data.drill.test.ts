/** Moves stored data between Kvorum and Go etcd by means other than replacing the binary. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { describe, test } from "node:test";
import { promisify } from "node:util";
import type { etcdserverpb } from "@kvorum/proto";
import {
  type ClusterMember,
  goServer,
  kvorumServer,
  repositoryRoot,
  skipWithout,
  withCluster,
} from "@kvorum/testkit";
import { retry } from "./workload.ts";

const kvorum = kvorumServer()!;
const key = Buffer.from("k");

const run = (name: string, ...args: string[]) =>
  promisify(execFile)(join(repositoryRoot, "bin", name), args);

async function call<T>(member: ClusterMember, method: string, request: object): Promise<T> {
  return await (await member.control()).invoke<T>(method, request);
}

describe("stored data", { concurrency: 2 }, () => {
  for (const minor of ["3.5", "3.6", "3.7"] as const) {
    test(
      `Go etcd ${minor} starts from a hand-back, a snapshot and a backup archive`,
      { skip: skipWithout(`etcd-${minor}`) },
      () =>
        withCluster({ programs: [kvorum] }, async (cluster) => {
          const member = cluster.members[0]!;
          const { name, clientUrl, peerUrl, dataDirectory } = member;
          const path = (suffix: string) => `${dataDirectory}-${suffix}`;
          const source = [`--data-dir=${path("kvorum")}`, `--wal-dir=${path("wal")}`];
          const restart = async (flags: string[]) => {
            await member.stop();
            member.flags = flags;
            member.launch();
            await member.serving();
          };
          await restart([...source, `--backup-url=file://${path("archive")}`]);
          await call(member, "KV/Put", { key });
          const save = (file: string) =>
            run("etcdctl", `--endpoints=${clientUrl}`, "snapshot", "save", path(file));
          await save("saved");
          assert.ok((await fetch(`${clientUrl}/v2/keys/k?value=v`, { method: "PUT" })).ok);
          await save("saved-v2");

          const version = `--target-version=${minor}`;
          const target = [
            `--name=${name}`,
            `--initial-cluster=${name}=${peerUrl}`,
            `--initial-advertise-peer-urls=${peerUrl}`,
          ];
          const [fromArchive, fromSnapshot] = [
            `--data-dir=${path("a")}`,
            `--data-dir=${path("s")}`,
          ];
          await retry(() =>
            run(
              "kvorum",
              "backup",
              "restore",
              `--from=file://${path("archive")}`,
              "--revision=2",
              fromArchive,
              version,
              ...target,
            ),
          );
          await member.stop();
          await run("etcdutl", "snapshot", "restore", path("saved"), fromSnapshot, ...target);
          await run("etcdutl", "migrate", fromSnapshot, version);
          const fromV2 = `--data-dir=${path("v")}`;
          await run("etcdutl", "snapshot", "restore", path("saved-v2"), fromV2, version, ...target);
          const { stderr } = await run(
            "etcdutl",
            "hand-back",
            ...source,
            `--output-dir=${path("h")}`,
            version,
          );
          assert.match(stderr, /start it without --wal-dir/);

          member.command = goServer(minor)!;
          for (const directory of [fromArchive, fromSnapshot, fromV2, `--data-dir=${path("h")}`]) {
            await restart([directory]);
            assert.equal((await call<{ count: number }>(member, "KV/Range", { key })).count, 1);
          }
        }),
    );
  }

  for (const [source, minor, flags] of [
    ["log", "3.5", []],
    ["snapshot", "3.6", ["--snapshot-count=5", "--snapshot-catchup-entries=1"]],
  ] as const) {
    test(
      `a new member that exceeds its quota with Go's ${source} raises no alarm`,
      { skip: skipWithout(`etcd-${minor}`) },
      () =>
        withCluster(
          { programs: [goServer(minor)!], flags: ["--quota-backend-bytes=8000000", ...flags] },
          async (cluster) => {
            const go = cluster.members[0]!;
            const value = Buffer.alloc(4200);
            await Promise.all(
              Array.from({ length: 1000 }, () => call(go, "KV/Put", { key, value })),
            );
            const added = await cluster.addMember(kvorum);
            await added.serving();
            await retry(async () => {
              await call(go, "KV/Put", { key });
              if (!added.output.includes("needed-quota-backend-bytes"))
                throw new Error("no warning");
            });
            assert.equal(added.output.includes("applied snapshot"), source === "snapshot");
            await assert.rejects(call(added, "KV/Put", { key }), /database space exceeded/);
            assert.deepEqual(
              (await call<etcdserverpb.AlarmResponse>(added, "Maintenance/Alarm", {})).alarms,
              [],
            );
            await call(go, "KV/Put", { key });
            await cluster.agreement();
          },
        ),
    );
  }
});
