/**
 * Measures puts and linearizable reads through the leader of 1, 3, 5 and 7 members. The members
 * share this host's cores, so the CPU time per request is the figure that applies to other hosts.
 */

import { prefillPlan } from "../comparison.ts";
import { smallLoad } from "../load-plan.ts";
import { runLoad } from "../load-run.ts";
import {
  COLD_REQUESTS,
  coldFigures,
  type Figure,
  loadFigures,
  pidsOf,
  type Scenario,
  WARM_UP_REQUESTS,
} from "./scenario.ts";

function scenario(size: number): Scenario {
  return {
    name: `members ${size}`,
    async run(site) {
      const { durationMs, isQuick, seed } = site.options;
      const cluster = await site.startCluster([], { size });
      const port = (await cluster.leader()).place.clientPort;
      const figures: Figure[] = [];
      for (const operation of ["range", "put"] as const) {
        const plan = { ...smallLoad({ operation, port, seed }), serverPids: pidsOf(cluster) };
        if (operation === "range") await runLoad(prefillPlan(port, plan));
        const busy = { ...plan, connections: isQuick ? 2 : 100, streams: 10 };
        const cold = await runLoad({ ...busy, minReplies: isQuick ? 200 : COLD_REQUESTS });
        for (let { count } = cold; !isQuick && count < WARM_UP_REQUESTS;) {
          count += (await runLoad({ ...busy, minReplies: WARM_UP_REQUESTS - count })).count;
        }
        // Each load has a new client process, which needs its own warm-up.
        const warmUpMs = isQuick ? 0 : 500;
        const many = await runLoad({ ...busy, warmUpMs, durationMs });
        const one = await runLoad({ ...plan, warmUpMs, durationMs: durationMs / 2 });
        const all: Figure[] = [
          ...loadFigures(many, many.serverCpuUs!),
          ...coldFigures(loadFigures(cold, cold.serverCpuUs!)),
          { name: "p50 of one client", value: one.p50Us / 1000, unit: "ms", better: "less" },
        ];
        figures.push(...all.map((figure) => ({ ...figure, name: `${operation}, ${figure.name}` })));
      }
      // The CPU time of a member that has died would be missing from the figures.
      pidsOf(cluster);
      return figures;
    },
  };
}

export const MEMBER_COUNTS = [1, 3, 5, 7] as const;

export const memberCountScenarios: readonly Scenario[] = MEMBER_COUNTS.map(scenario);
