/** Measures the CPU time of three members without clients, after startup and in the steady state. */

import { setTimeout as sleep } from "node:timers/promises";
import { startPreciseCpuMeter } from "../process-usage.ts";
import { type Figure, pidsOf, type Scenario } from "./scenario.ts";

/** V8 shrinks an idle heap once, from about 8 to 16 s after startup. */
const WINDOWS = [
  { name: "CPU after startup", delayMs: 0, durationMs: 5000 },
  { name: "CPU from 11 to 16 s", delayMs: 6000, durationMs: 5000 },
  { name: "CPU from 20 to 40 s", delayMs: 4000, durationMs: 20_000 },
];

export const idleScenario: Scenario = {
  name: "idle",
  async run(site) {
    const { isQuick } = site.options;
    const cluster = await site.startCluster();
    const figures: Figure[] = [];
    for (const { name, delayMs, durationMs } of WINDOWS) {
      await sleep(isQuick ? 0 : delayMs);
      const cpuMs = startPreciseCpuMeter(pidsOf(cluster));
      const startMs = performance.now();
      await sleep(isQuick ? 200 : durationMs);
      const value = (1000 * cpuMs()) / (performance.now() - startMs);
      figures.push({ name, value, unit: "ms/s", better: "less" });
    }
    return figures;
  },
};
