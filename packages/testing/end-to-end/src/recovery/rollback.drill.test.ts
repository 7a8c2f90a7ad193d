import assert from "node:assert/strict";
import { cpSync, existsSync, renameSync, rmSync } from "node:fs";
import { test } from "node:test";
import { type ClusterMember, clusterPrograms, withCluster } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { put, readAll, repair, restart } from "./damage.ts";
import { eventually } from "./drill.ts";

test("a member that returns with an older copy replaces itself, unless the others need its vote", () =>
  withCluster(
    {
      programs: clusterPrograms(["kvorum", "kvorum", "kvorum"]),
      flags: ["--strict-reconfig-check=false"],
    },
    async (cluster) => {
      const [a, b, c] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
      const { dataDirectory } = c;
      const mark = `${dataDirectory}/member/kvorum.behind`;
      const rollBack = async (key: string) => {
        await cluster.moveLeader(a);
        await c.stop();
        cpSync(dataDirectory, `${dataDirectory}.copy`, { recursive: true });
        await restart(c);
        for (let i = 0; i < 3; i++) await put(c, key, "");
        await c.kill();
        rmSync(dataDirectory, { recursive: true });
        renameSync(`${dataDirectory}.copy`, dataDirectory);
        c.launch();
        await c.exited;
        assert.match(c.output, /kvorum repair.*tocommit/s);
      };

      await rollBack("first");
      assert.match((await repair(c)).stderr, /have a quorum/);
      assert.match(
        (await runKvorum(["doctor", "--data-dir", dataDirectory])).stdout,
        /is outdated/,
      );
      await Promise.all([a.kill(), b.kill()]);
      assert.equal((await repair(c)).plan?.kind, "start");
      c.flags = [
        ...c.flags,
        `--join=${a.clientUrl},${b.clientUrl}`,
        "--join-after-damage",
        "--join-promote-after=100ms",
      ];
      c.launch();
      await eventually("the decision", async () => c.output.includes("starting with its data"));
      await restart(a, b);
      await c.serving();
      assert.deepEqual([existsSync(mark), (await readAll(c)).has("first")], [false, true]);

      await rollBack("second");
      c.launch();
      await eventually("the promotion", async () => c.output.includes("promoted to a voter"));
      assert.ok((await cluster.memberList(a)).every(({ ID }) => ID !== c.id));
      assert.deepEqual([...(await readAll(c)).keys()], ["first", "second"]);
    },
  ));
