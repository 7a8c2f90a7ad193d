import assert from "node:assert/strict";
import { readdirSync, renameSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { type ClusterMember, clusterPrograms, withCluster } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { corrupt, digestOf, put, readAll, storeOf, walOf } from "./damage.ts";
import { eventually } from "./drill.ts";

const logged = (member: ClusterMember, text: string) =>
  eventually(`${member.name}: ${text}`, async () => member.output.includes(text));
const setAside = ({ dataDirectory }: ClusterMember) =>
  readdirSync(dataDirectory).filter((name) => name.startsWith("damaged-"));

test("damaged members replace themselves, but only with a quorum and once a day", () =>
  withCluster(
    {
      programs: clusterPrograms(["kvorum", "kvorum", "kvorum"]),
      flags: ["--strict-reconfig-check=false"],
    },
    async (cluster) => {
      const [a, b, c] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
      const urls = cluster.members.map(({ clientUrl }) => clientUrl);
      for (const member of cluster.members) {
        member.flags = [
          ...member.flags,
          `--join=${urls}`,
          "--join-after-damage",
          "--join-promote-after=100ms",
          "--join-bootstrap-member=m1",
        ];
      }
      await put(a, "key", "a value");
      await a.stop();
      corrupt(storeOf(a), "a value");
      renameSync(walOf(a), `${a.dataDirectory}.wal`);
      const walFlag = `--wal-dir=${a.dataDirectory}.wal`;
      a.flags = [...a.flags, walFlag];
      // This is the mark that a running member leaves when it reads the record.
      writeFileSync(`${storeOf(a)}.damaged`, "");
      a.launch();
      await logged(a, "promoted to a voter");
      assert.ok((await cluster.memberList(a)).every(({ ID }) => ID !== a.id));
      assert.equal(setAside(a).length, 1);

      // Two damaged members keep their data in place until the third has been recovered.
      await put(a, "later", "");
      await Promise.all([b.kill(), c.kill()]);
      truncateSync(storeOf(b), 5000);
      rmSync(walOf(c), { recursive: true });
      const before = digestOf(walOf(b));
      for (const member of [b, c]) member.launch();
      for (const member of [b, c]) await logged(member, "waiting for the cluster to remove");
      assert.deepEqual([setAside(b), setAside(c), digestOf(walOf(b))], [[], [], before]);
      await a.kill();
      assert.match(
        (await runKvorum(["recover", "--apply", "--data-dir", a.dataDirectory, walFlag])).stdout,
        /^Recovered/,
      );
      a.launch();
      for (const member of [b, c]) {
        await logged(member, "promoted to a voter");
        assert.deepEqual(
          [...(await readAll(member))],
          [
            ["key", "a value"],
            ["later", ""],
          ],
        );
      }

      await Promise.all(cluster.members.map((member) => member.kill()));
      truncateSync(storeOf(a), 5000);
      a.launch();
      assert.equal((await a.exited).code, 1);
      assert.match(a.output, /returned within a day.*kvorum repair/s);
      for (const path of [`${a.dataDirectory}/member`, `${a.dataDirectory}.wal`])
        rmSync(path, { recursive: true });
      a.launch();
      await logged(a, "waiting to join the cluster");
    },
  ));
