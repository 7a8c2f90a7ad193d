/**
 * Measures the console's key tree on a million keys that share one prefix, and its effect on
 * another client.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { measureTree } from "@kvorum/console/tree-benchmark";
import { RawClient } from "@kvorum/testkit";
import { LatencyHistogram } from "../latency-histogram.ts";
import { runLoadProcess } from "../load-process.ts";
import { type Figure, latencyFigures, type Scenario } from "./scenario.ts";

const PROBE = { key: Buffer.from("probe") };
const PROBE_INTERVAL_MS = 2;

export const consoleScenario: Scenario = {
  name: "console",
  needs: "chromium",
  runsOnce: true,
  async run(site) {
    const { command, durationMs, isQuick, seed } = site.options;
    if (!command.isKvorum) return [];
    const { clientPort: port } = await site.startMember();
    await runLoadProcess({
      kind: "prefill",
      port,
      seed,
      keyPrefix: "big/",
      keyBytes: 24,
      keysCount: isQuick ? 2000 : 1_000_000,
      valueBytes: 100,
      connections: 4,
      streams: 4,
      txnPuts: 100,
    });
    const client = await RawClient.connect({ port });
    site.onDispose(async () => client.close());
    // Add a second item, because the tree automatically expands a prefix that is its only item.
    await client.invoke("KV/Put", { key: Buffer.from("other/key") });
    const figures: Figure[] = [];
    const probed = async <Result>(name: string, work: Promise<Result>): Promise<Result> => {
      figures.push(...latencyFigures(name, await probeDuring(client, work)));
      return await work;
    };
    await probeDuring(client, sleep(durationMs));
    await probed("other gets, idle", sleep(durationMs));
    const times = await measureTree(`http://127.0.0.1:${port}`, durationMs, (measure) =>
      probed("other gets, during", measure()),
    );
    const frames = times.frameMs.toSorted((a, b) => a - b);
    const frameUs = (share: number) => 1000 * frames[Math.floor(share * frames.length)]!;
    return [
      { name: "page load to first level", value: times.loadMs, unit: "ms", better: "less" },
      { name: "opening the prefix", value: times.openMs, unit: "ms", better: "less" },
      ...latencyFigures("scroll frame", { p50Us: frameUs(0.5), p99Us: frameUs(0.99) }),
      { name: "scroll frame, CPU", value: times.frameCpuMs, unit: "ms", better: "less" },
      { name: "rows scrolled", value: times.scrolledRows, unit: "count", better: "more" },
      ...figures,
    ];
  },
};

async function probeDuring(client: RawClient, work: Promise<unknown>) {
  const histogram = new LatencyHistogram();
  const finished = Promise.allSettled([work]).then(() => true);
  do {
    const startMs = performance.now();
    await client.invoke("KV/Range", PROBE);
    histogram.record(1000 * (performance.now() - startMs));
  } while (!(await Promise.race([finished, sleep(PROBE_INTERVAL_MS, false)])));
  return { p50Us: histogram.percentileUs(0.5), p99Us: histogram.percentileUs(0.99) };
}
