/** The everyday load on three members, each with its own slow disk. */

import { setTimeout as sleep } from "node:timers/promises";
import { SystemCallFaults } from "@kvorum/testkit";
import { type Figure, pidsOf, type Scenario, type ScenarioSite } from "../scenario.ts";
import { MixedLoad, startDeviceMeter } from "./mixed-load.ts";
import { type DiskModel, missingForDisk, mountDisk } from "./simulated-disk.ts";

const KEYS = 2000;
const RATES = [20, 100, 300];
/** Go etcd's commits delay its requests on these disks, so it does best with few of them. */
const GO_FLAGS = ["--backend-batch-interval=10s"];
/** About as long as a sync takes on `small-cloud`. */
const SYNC_DELAY_MS = 5;

async function start(site: ScenarioSite, dataParents?: readonly string[]) {
  const { command, durationMs, isQuick } = site.options;
  const cluster = await site.startCluster(command.isKvorum ? [] : GO_FLAGS, { dataParents });
  const load = new MixedLoad(site, cluster, KEYS);
  await load.fill(KEYS);
  await load.during(() => sleep(isQuick ? 100 : 2000), 300);
  const measure = async (name: string, perSecond: number): Promise<Figure[]> => {
    const { reads, writes } = await load.during(() => sleep(3 * durationMs), perSecond);
    return [
      ...writes.figures(`${name}, writes`, ["p50", "p99"]),
      ...reads.figures(`${name}, reads`, ["p50", "p99"]),
    ];
  };
  return { cluster, measure };
}

function simulated(name: string, model: DiskModel): Scenario {
  return {
    name: `simulated ${name}`,
    findMissing: () => missingForDisk(model),
    async run(site) {
      const disks = [];
      for (let i = 0; i < 3; i++) disks.push(await mountDisk(site, model));
      const paths = disks.map(({ path }) => path);
      const { cluster, measure } = await start(site, paths);
      for (const disk of disks) disk.limit();
      const figures: Figure[] = [];
      for (const rate of RATES) {
        // Let the previous load's last commit finish.
        await sleep(site.options.isQuick ? 0 : 1200);
        const device = startDeviceMeter(cluster.members);
        figures.push(...(await measure(`${rate}/s`, rate)), ...device(`${rate}/s`));
      }
      return figures;
    },
  };
}

/** Checks the simulated device with another method. The first step shows the cost of tracing. */
const delayedSyncs: Scenario = {
  name: "delayed syncs",
  needs: "strace",
  async run(site) {
    const { cluster, measure } = await start(site);
    const figures: Figure[] = [];
    for (const delayMs of [0, SYNC_DELAY_MS]) {
      const fault = { calls: "fsync,fdatasync", effect: `delay_exit=${delayMs * 1000 || 1}` };
      const tracers = await Promise.all(
        pidsOf(cluster).map((pid) => SystemCallFaults.attach(pid, fault)),
      );
      try {
        figures.push(...(await measure(`${delayMs} ms, 300/s`, 300)));
      } finally {
        for (const tracer of tracers) await tracer[Symbol.asyncDispose]();
      }
    }
    return figures;
  },
};

export const everydayDiskScenarios: readonly Scenario[] = [
  simulated("small-cloud", { profile: "small-cloud", fileSystem: "ext4" }),
  simulated("small-cloud with XFS", { profile: "small-cloud", fileSystem: "xfs" }),
  simulated("cloud", { profile: "cloud", fileSystem: "ext4" }),
  simulated("consumer-ssd", { profile: "consumer-ssd", fileSystem: "ext4" }),
  simulated("fast", { profile: "fast", fileSystem: "ext4" }),
  delayedSyncs,
];
