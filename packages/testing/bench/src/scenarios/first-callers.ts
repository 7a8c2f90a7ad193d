/**
 * Measures the put latency of a few clients on a three-member cluster that has just started. The
 * first second is reported separately from the rest. Runs on both an idle host and a busy host.
 *
 * The client runs in this process and is warmed up first, so that its own startup is not measured.
 */

import type { LoadResult, UnaryPlan } from "../load-plan.ts";
import { runLoad } from "../load-run.ts";
import { BUSY_LOOPS } from "./busy-loops.ts";
import { rehearse } from "./rehearsal.ts";
import { type Figure, latencyFigures, type Scenario, type ScenarioSite } from "./scenario.ts";

const FIRST_MS = 1000;

function callersScenario(callers: number, busyLoops: number): Scenario {
  const beside = busyLoops === 0 ? "" : " on a busy host";
  return {
    name: `first clients ${callers}${beside}`,
    run: (site) => measure(site, callers, busyLoops),
  };
}

async function measure(
  site: ScenarioSite,
  callers: number,
  busyLoops: number,
): Promise<readonly Figure[]> {
  const { durationMs, isQuick, seed } = site.options;
  const planFor = (port: number, ms: number): UnaryPlan => ({
    kind: "unary",
    operation: "put",
    port,
    connections: callers,
    streams: 1,
    keyPrefix: "first/",
    keyBytes: 16,
    keysCount: 10_000,
    valueBytes: 256,
    seed,
    warmUpMs: 0,
    durationMs: ms,
    pageKeys: 1,
    indexing: true,
  });
  await rehearse(planFor(0, isQuick ? 50 : FIRST_MS));
  site.startBusyLoops(isQuick ? Math.min(busyLoops, 1) : busyLoops);
  const cluster = await site.startCluster();
  const leader = await cluster.leader();
  const { clientPort } = leader.place;
  const first = await runLoad(planFor(clientPort, isQuick ? 50 : FIRST_MS));
  const then = await runLoad(planFor(clientPort, isQuick ? 50 : durationMs));
  return [...figures("first second", first), ...figures("then", then)];
}

function figures(when: string, load: LoadResult): Figure[] {
  return [
    { name: `${when}, puts`, value: load.perSecond, unit: "/s", better: "more" },
    ...latencyFigures(when, load),
  ];
}

export const callerScenarios: readonly Scenario[] = [0, BUSY_LOOPS].flatMap((busyLoops) =>
  [1, 4, 16].map((callers) => callersScenario(callers, busyLoops)),
);
