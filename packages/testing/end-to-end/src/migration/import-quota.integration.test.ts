/** Starts a member on imported data that is near or above its quota. */

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { truncateSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { etcdserverpb } from "@kvorum/proto";
import {
  type ClusterMember,
  goServer,
  kvorumServer,
  repositoryRoot,
  skipWithout,
  withCluster,
} from "@kvorum/testkit";

const kvorum = kvorumServer()!;
const key = Buffer.from("k");
const WARNING = /near or above the quota/;

/** Each value takes more space in Kvorum's store than in a bbolt file. */
async function fill(member: ClusterMember): Promise<void> {
  const client = await member.control();
  const put = () => client.invoke("KV/Put", { key, value: Buffer.alloc(4200) });
  await Promise.all(Array.from({ length: 1000 }, put));
}

async function restart(member: ClusterMember, quotaBytes: number, ...flags: string[]) {
  member.command = kvorum;
  member.flags = [`--quota-backend-bytes=${quotaBytes}`, ...flags];
  member.launch();
  await member.serving();
  const { kvs } = await (await member.control()).invoke<etcdserverpb.RangeResponse>("KV/Range", {
    key,
  });
  assert.equal(kvs[0]!.version, 1000);
}

const [ABOVE_QUOTA, NEAR_QUOTA] = [8_000_000, 8_900_000];

test("a restored snapshot starts with a warning", () =>
  withCluster({ programs: [kvorum] }, async ({ members: [member] }) => {
    const { name, clientUrl, peerUrl, dataDirectory } = member!;
    const run = (program: string, ...args: string[]) =>
      execFileSync(join(repositoryRoot, "bin", program), args, { stdio: "pipe" });
    await fill(member!);
    run(
      "etcdctl",
      `--endpoints=${clientUrl}`,
      "--dial-timeout=60s",
      "snapshot",
      "save",
      `${dataDirectory}.db`,
    );
    for (const quotaBytes of [NEAR_QUOTA, ABOVE_QUOTA]) {
      await member!.stop();
      const target = `--data-dir=${dataDirectory}-${quotaBytes}`;
      run(
        "etcdutl",
        "snapshot",
        "restore",
        `${dataDirectory}.db`,
        target,
        `--name=${name}`,
        `--initial-cluster=${name}=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
      );
      await restart(member!, quotaBytes, target);
      assert.match(member!.output, WARNING);
    }
  }));

for (const [count, rejected, accepted] of [
  [1, ABOVE_QUOTA, NEAR_QUOTA],
  [2, NEAR_QUOTA, 2 * NEAR_QUOTA],
] as const) {
  test(
    `an import that endangers a Go cluster of ${count} is rejected`,
    { skip: skipWithout("etcd-3.5") },
    () =>
      withCluster(
        { programs: Array(count).fill(goServer("3.5")) },
        async ({ members: [member] }) => {
          await fill(member!);
          await member!.stop();
          // Go etcd preallocates its file, and an import that does not enlarge the file is accepted.
          truncateSync(join(member!.dataDirectory, "member/snap/db"), 7_000_000);
          await assert.rejects(restart(member!, rejected));
          assert.match(member!.output, /too much for the quota/);
          await restart(member!, accepted);
          assert.equal(WARNING.test(member!.output), accepted === NEAR_QUOTA);
        },
      ),
  );
}
