/**
 * The cost of a cluster far below saturation. One Go client sends gets and conditional updates, half
 * each, at a fixed rate to three members with mutual TLS.
 */

import type { Cluster } from "@kvorum/testkit";
import { deviceCounters } from "../device-writes.ts";
import { LoadError } from "../load-run.ts";
import { processUsage, startPreciseCpuMeter } from "../process-usage.ts";
import { startLineClient } from "./line-client.ts";
import {
  type Figure,
  latencyFigures,
  pidsOf,
  type Scenario,
  type ScenarioSite,
} from "./scenario.ts";
import { startTlsCluster } from "./tls-cluster.ts";

/** `.ci/run` builds it from the test kit's peers/go-client/steady. */
const CLIENT = "etcd-go-steady";
const VALUE_BYTES = 3000;
/** The number of requests whose updates fill a WAL segment. */
const REQUESTS_PER_SEGMENT = 2 * Math.round(64e6 / VALUE_BYTES);

async function startLoad(site: ScenarioSite) {
  const { isQuick } = site.options;
  const { cluster, endpoints, clientFlags } = await startTlsCluster(site, {
    keyType: "RSA-2048",
    // The metrics need HTTP on a known port. Unlike Go etcd, Kvorum keeps the same gRPC server.
    sharesPort: site.options.command.isKvorum,
  });
  const shape = [`--keys=${isQuick ? 20 : 2000}`, `--value-bytes=${VALUE_BYTES}`];
  const nextLine = startLineClient(site, CLIENT, [...clientFlags, ...shape, ...endpoints]);
  await nextLine();
  const send = async (perSecond: number, count: number) => {
    const line = await nextLine(`${perSecond} ${isQuick ? 10 : count}`);
    return JSON.parse(line) as { p50Us: number; p99Us: number; p999Us?: number };
  };
  return { cluster, send };
}

/** Returns each member's number of full garbage collections, or NaN if it does not report them. */
function fullCollections({ members }: Cluster): Promise<number[]> {
  return Promise.all(
    members.map(async ({ clientUrl }) => {
      const metrics = await (await fetch(`${clientUrl}/metrics`)).text();
      return Number(/^kvorum_heap_full_collections_total (\d+)$/m.exec(metrics)?.[1]);
    }),
  );
}

const load: Scenario = {
  name: "everyday load",
  needs: CLIENT,
  async run(site) {
    const { cluster, send } = await startLoad(site);
    const pids = pidsOf(cluster);
    const figures: Figure[] = [];
    const measure = async (name: string, perSecond: number, seconds: number) => {
      const cpuMs = startPreciseCpuMeter(pids);
      const startMs = performance.now();
      const latency = await send(perSecond, perSecond * seconds);
      const value = (1000 * cpuMs()) / (performance.now() - startMs);
      figures.push({ name: `${name}, CPU`, value, unit: "ms/s", better: "less" });
      figures.push(...latencyFigures(name, latency));
      return latency;
    };
    await measure("50/s, first 20 s", 50, 20);
    // V8 optimizes a function by its number of calls. This is five minutes' worth at the lower rate.
    await send(1000, 15_000);
    // Kvorum shrinks its heap once after a heavy load, which is not an everyday cost.
    await send(300, 3000);
    const before = site.options.command.isKvorum ? await fullCollections(cluster) : null;
    const { p999Us } = await measure("300/s", 300, 60);
    if (p999Us === undefined) throw new LoadError(`${CLIENT} reports no p99.9; rebuild it`);
    figures.push({ name: "300/s, p99.9", value: p999Us / 1000, unit: "ms", better: "less" });
    if (before?.every(Number.isFinite)) {
      const after = await fullCollections(cluster);
      const value = Math.max(...after.map((count, i) => count - before[i]!));
      figures.push({ name: "300/s, full collections", value, unit: "count", better: "less" });
    }
    await measure("50/s", 50, 12);
    const bytes = pids.reduce((sum, pid) => sum + processUsage(pid)!.anonymousBytes, 0);
    const value = bytes / pids.length / 1e6;
    return [...figures, { name: "anonymous memory", value, unit: "MB", better: "less" }];
  },
};

const diskWrites: Scenario = {
  name: "everyday disk writes",
  needs: CLIENT,
  runsOnce: true,
  async run(site) {
    const { cluster, send } = await startLoad(site);
    // Kvorum's first segments are smaller. Together they have the size of a later one.
    await send(2000, REQUESTS_PER_SEGMENT);
    const { dataDirectory } = cluster.members[0]!;
    const beforeBytes = deviceCounters(dataDirectory).writtenBytes;
    await send(300, 3 * REQUESTS_PER_SEGMENT);
    const value =
      (deviceCounters(dataDirectory).writtenBytes - beforeBytes) / cluster.members.length / 1e6;
    return [{ name: "written by each member", value, unit: "MB", better: "less" }];
  },
};

export const everydayScenarios: readonly Scenario[] = [load, diskWrites];
