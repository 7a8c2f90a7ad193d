/** Measures the CPU time of three members without clients, just after startup and 11 s later. */

import { setTimeout as sleep } from "node:timers/promises";
import { startPreciseCpuMeter } from "../process-usage.ts";
import { type Figure, pidsOf, type Scenario } from "./scenario.ts";

const WINDOW_MS = 5000;
/** The delay between the windows. V8 shrinks an idle heap once, from about 8 to 16 s after startup. */
const GAP_MS = 6000;

export const idleScenario: Scenario = {
  name: "idle",
  async run(site) {
    const { isQuick } = site.options;
    const cluster = await site.startCluster();
    const measure = async (name: string): Promise<Figure> => {
      const cpuMs = startPreciseCpuMeter(pidsOf(cluster));
      const startMs = performance.now();
      await sleep(isQuick ? 200 : WINDOW_MS);
      const value = (1000 * cpuMs()) / (performance.now() - startMs);
      return { name, value, unit: "ms/s", better: "less" };
    };
    const first = await measure("CPU after startup");
    await sleep(isQuick ? 0 : GAP_MS);
    return [first, await measure("CPU from 11 to 16 s")];
  },
};
