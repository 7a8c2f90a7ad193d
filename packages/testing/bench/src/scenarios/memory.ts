/** Measures the memory of a member with many keys, when filled and after a restart, and the restart. */

import { setTimeout as sleep } from "node:timers/promises";
import { prefillPlan } from "../comparison.ts";
import { runLoadProcess } from "../load-process.ts";
import { LoadError } from "../load-run.ts";
import { processUsage } from "../process-usage.ts";
import type { Figure, Scenario } from "./scenario.ts";

/** A member may still be committing or collecting garbage for this long. */
const SETTLE_MS = 2000;

export const memoryScenario: Scenario = {
  name: "memory",
  runsOnce: true,
  async run(site) {
    const { isQuick, seed, memoryKeys: keysCount } = site.options;
    const member = await site.startMember();
    const memory = async (when: string): Promise<Figure[]> => {
      await sleep(isQuick ? 0 : SETTLE_MS);
      const usage = processUsage(member.pid ?? 0);
      if (usage === null) throw new LoadError(`the member died\n${member.output}`);
      const { residentBytes, anonymousBytes } = usage;
      return [
        { name: `${when}, resident`, value: residentBytes / 1e6, unit: "MB", better: "less" },
        { name: `${when}, anonymous`, value: anonymousBytes / 1e6, unit: "MB", better: "less" },
      ];
    };
    const { perSecond } = await runLoadProcess(
      prefillPlan(member.clientPort, { seed, keysCount, keyBytes: 32, valueBytes: 256 }),
    );
    const filled = await memory("filled");
    await member.restart();
    return [
      {
        name: `writing ${keysCount.toLocaleString("en-US")} keys`,
        value: perSecond,
        unit: "/s",
        better: "more",
      },
      ...filled,
      ...(await memory("restarted")),
      { name: "start to healthy", value: member.lastStartMs, unit: "ms", better: "less" },
    ];
  },
};
