/**
 * Routine work on one member with `--large-keys` keys. A stall is the longest put
 * of another client during a step.
 */

import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { findProgram } from "@kvorum/testkit";
import { LoadError } from "../load-run.ts";
import { keyOf } from "../request-bodies.ts";
import { putDuring } from "./background-puts.ts";
import {
  anonymousMegabytes,
  Figures,
  fill,
  hashOf,
  invoke,
  LARGE_FLAGS,
  LIMIT_MS,
  reached,
  requireEqual,
  restoreArguments,
  revisionOf,
  SHAPE,
  start,
} from "./large-store-fixture.ts";
import { etcdctlOf, type Scenario, type ScenarioSite } from "./scenario.ts";

/** How long puts continue after a step, to cover the commit that follows it. */
const AFTERMATH_MS = 2000;

/** Fills a member, kills and restarts it, and deletes and compacts a quarter of its keys. */
async function routineWork(site: ScenarioSite) {
  const { isQuick, largeKeys } = site.options;
  const cluster = await site.startCluster(LARGE_FLAGS, { size: 1 });
  const member = cluster.members[0]!;
  const figures = new Figures(site);
  const settle = () => sleep(isQuick ? 50 : AFTERMATH_MS);
  const stalling = async (name: string, method: string, request: object): Promise<void> => {
    const work = () =>
      figures.time(name, () => invoke(member, method, request), [member]).then(settle);
    figures.add(`${name}, stall`, await putDuring(member, work), "ms");
  };
  await figures.time("fill", () => fill(site, member));
  await settle();
  figures.add("size", (await member.status(LIMIT_MS)).dbSize / 1e6, "MB");
  figures.add("memory before the restart", anonymousMegabytes(member), "MB");
  await member.kill();
  await figures.time("restart after SIGKILL", () => start(member), [member]);
  figures.add("memory after the restart", anonymousMegabytes(member), "MB");
  const quarter = { key: keyOf(SHAPE, 0), rangeEnd: keyOf(SHAPE, Math.ceil(largeKeys / 4)) };
  await stalling("deletion", "KV/DeleteRange", quarter);
  await stalling("compaction", "KV/Compact", {
    revision: await revisionOf(member),
    physical: true,
  });
  return { cluster, member, figures };
}

const newMember: Scenario = {
  name: "large store",
  async run(site) {
    const { cluster, member, figures } = await routineWork(site);
    const revision = await revisionOf(member);
    const learner = await cluster.addMember(site.options.command, { isLearner: true });
    await putDuring(member, () =>
      figures.time("new member", () => reached(learner, revision), cluster.members),
    );
    // A learner does not serve HashKV.
    await cluster.promoteMember(learner);
    await learner.serving(LIMIT_MS);
    requireEqual(await Promise.all([member, learner].map(hashOf)));
    return figures.list;
  },
};

const backupAndRestore: Scenario = {
  name: "large store restore",
  runsOnce: true,
  async run(site) {
    const { command } = site.options;
    const etcdctl = etcdctlOf(command);
    const etcdutl =
      findProgram(join(dirname(command.argv[0]), "etcdutl")) ?? findProgram("etcdutl");
    if (etcdctl === null || etcdutl === null)
      throw new LoadError("etcdctl and etcdutl are required");
    const { member, figures } = await routineWork(site);
    const hash = await hashOf(member);
    const file = `${member.dataDirectory}.db`;
    const run = promisify(execFile);
    await figures.time("backup", () =>
      run(etcdctl, [`--endpoints=${member.clientUrl}`, "snapshot", "save", file]),
    );
    await member.kill();
    rmSync(member.dataDirectory, { recursive: true });
    await figures.time("restore", () => run(etcdutl, restoreArguments(file, member)));
    rmSync(file);
    await figures.time("startup after the restore", () => start(member));
    requireEqual([hash, await hashOf(member)]);
    return figures.list;
  },
};

export const largeStoreScenarios: readonly Scenario[] = [newMember, backupAndRestore];
