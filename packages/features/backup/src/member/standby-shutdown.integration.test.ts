import assert from "node:assert/strict";
import { test } from "node:test";
import { Archive, type Chain, openDestination, parseLocation } from "@kvorum/archive";
import { Seaweed } from "@kvorum/archive/testing";
import { Etcd } from "@kvorum/library";
import { HANG_LIMIT_MS, kvorumServer, skipWithout, withCluster } from "@kvorum/testkit";
import { backupJson, startRestored, waitForRevision } from "../commands/testing/backup-commands.ts";

test("a stopping standby archives the last write after a partial listing of an S3 server", {
  skip: skipWithout("weed"),
}, async (t) => {
  await using server = await Seaweed.start();
  const url = `s3://${server.bucket}/a cluster+1`;
  const connect = (endpoints: string) => {
    const etcd = new Etcd({ endpoints, timeoutMs: HANG_LIMIT_MS });
    t.after(() => etcd.close());
    return etcd;
  };
  const flags = [
    `--backup-url=${url}`,
    "--backup-segment-interval=1h",
    "--backup-verify-interval=0",
    ...server.flags,
  ];
  await withCluster(
    { programs: [kvorumServer()!, kvorumServer()!], flags },
    async ({ members }) => {
      const { name } = await waitForRevision([`--endpoints=${members[0]!.clientUrl}`], 1);
      const writer = members.find((member) => member.name === name)!;
      const standby = members.find((member) => member !== writer)!;
      const etcd = connect(standby.clientUrl);
      for (let i = 0; i < 2; i++) {
        for (const key of ["a", "b"]) await etcd.put(key, `${i}`);
        await backupJson("now", `--endpoints=${writer.clientUrl}`);
      }
      await etcd.put("a", "last");
      await writer.kill();
      await standby.stop(HANG_LIMIT_MS);
      assert.doesNotMatch(standby.output, /not archived|partial listing failed/);
    },
  );

  const destination = await openDestination({
    location: parseLocation(url),
    s3: server.settings,
    environment: {},
  });
  t.after(() => destination.close());
  const archive = new Archive(destination);
  const segmentsOf = (chains: Chain[]) => chains.flatMap(({ segments }) => segments);
  const [all, tail] = [segmentsOf(await archive.chains()), segmentsOf(await archive.chainTails())];
  assert.ok(tail.length < all.length);
  assert.deepEqual(tail, all.slice(-tail.length));

  await using restored = await startRestored([`--from=${url}`, ...server.flags]);
  assert.equal(await connect(restored.member.clientUrl).get("a"), "last");
});
