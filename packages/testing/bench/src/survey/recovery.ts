/**
 * How long an operator waits for snapshots, restores, restarts, members that join and maintenance.
 * A member is up once it serves a linearizable read.
 */

import { rmSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { findProgram } from "@kvorum/testkit";
import { prefillPlan } from "../comparison.ts";
import { runLoadProcess } from "../load-process.ts";
import { putDuring } from "../scenarios/background-puts.ts";
import {
  Figures,
  hashOf,
  invoke,
  LIMIT_MS,
  reached,
  requireEqual,
  restoreArguments,
  revisionOf,
  start,
} from "../scenarios/large-store-fixture.ts";
import type { Scenario } from "../scenarios/scenario.ts";
import { GO_COMMANDS, Side } from "./side.ts";

/** Lets the members finish the commits and checkpoints of the previous step. */
const SETTLE_MS = 3000;
/** The share of the keys that are written again while a follower is down. */
const MISSED_SHARE = 1 / 5;

/** @param keysShare - the number of keys, as a share of `--memory-keys` */
function scenario(name: string, valueBytes: number, keysShare: number): Scenario {
  return {
    name,
    findMissing: () =>
      Object.values(GO_COMMANDS)
        .find((program) => findProgram(program) === null)
        ?.concat(" on PATH") ?? null,
    async run(site) {
      const { command, isQuick, memoryKeys, seed } = site.options;
      const keysCount = Math.ceil(memoryKeys * keysShare);
      const cluster = await site.startCluster([], { size: 1 });
      const first = cluster.members[0]!;
      const side = new Side(site);
      const figures = new Figures(site);
      const settle = () => sleep(isQuick ? 0 : SETTLE_MS);
      // One entry per key, because a restart reads the log.
      const write = (count: number) =>
        runLoadProcess({
          ...prefillPlan(first.place.clientPort, { seed, keysCount: count, valueBytes }),
          connections: 10,
          streams: 50,
          txnPuts: 1,
        });
      const timeJoin = (figure: string, join: () => Promise<void>) =>
        putDuring(first, () => figures.time(figure, join));

      await write(keysCount);
      await settle();
      const file = side.path("snapshot.db");
      await figures.time("snapshot save", () =>
        side.run("etcdctl", [`--endpoints=${first.clientUrl}`, "snapshot", "save", file]),
      );
      await first.kill();
      await figures.time("restart after a crash", () => start(first));
      const savedHash = await hashOf(first);
      await first.kill();
      rmSync(first.dataDirectory, { recursive: true });
      await figures.time("snapshot status", () =>
        side.run("etcdutl", ["snapshot", "status", file]),
      );
      await figures.time("restore, to the first read", async () => {
        await figures.time("snapshot restore", () =>
          side.run("etcdutl", restoreArguments(file, first)),
        );
        await figures.time("first start after a restore", () => start(first));
      });
      await figures.time("HashKV", async () => requireEqual([savedHash, await hashOf(first)]));

      // The restore has changed the member's ID, which a status call reads again.
      const revision = await revisionOf(first);
      const second = await cluster.addMember(command, { isLearner: true });
      await putDuring(first, () => reached(second, revision));
      await cluster.promoteMember(second);
      await second.serving(LIMIT_MS);
      const third = await cluster.addMember(command);
      await timeJoin("a new member serves", () => third.serving(LIMIT_MS));
      await cluster.moveLeader(first, LIMIT_MS);
      await settle();
      await third.kill();
      await timeJoin("a follower restarts", () => start(third));
      await third.kill();
      await write(Math.ceil(keysCount * MISSED_SHARE));
      await timeJoin("a follower catches up", () => start(third));

      const compaction = { revision: await revisionOf(first), physical: true };
      await figures.time("compaction", () => invoke(first, "KV/Compact", compaction));
      await settle();
      await figures.time("defragmentation", () => invoke(third, "Maintenance/Defragment"));
      await invoke(first, "KV/Put", { key: Buffer.from("last") });
      await cluster.agreement(LIMIT_MS);
      return figures.list;
    },
  };
}

export const recoveryScenarios: readonly Scenario[] = [
  scenario("recovery", 256, 1),
  scenario("recovery with 12 kB values", 12_000, 1 / 25),
];
