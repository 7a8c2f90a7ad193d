/**
 * Go clients offer three times as many puts as members with a CPU limit can serve, and then stop.
 * The scenario measures how long puts keep failing, and whether a bystander keeps its lease.
 */

import { availableParallelism } from "node:os";
import { withCpuLimits } from "./cpu-limits.ts";
import { startLineClient } from "./line-client.ts";
import { type Figure, pidsOf, type Scenario } from "./scenario.ts";
import { CLIENT, findMissing } from "./storm-recovery.ts";
import { startTlsCluster } from "./tls-cluster.ts";

/** Low enough that a client on one core can offer the load. */
const CORES = 0.15;
const OVERLOAD_FACTOR = 3;
const WARM_UP_MS = 8000;
const CAPACITY_MS = 5000;
const OVERLOAD_MS = 15_000;
const QUICK_MS = 200;

/** A round that measures the capacity reports only `servedPerSecond`. */
interface Outcome {
  readonly offeredPerSecond: number;
  readonly servedPerSecond: number;
  readonly recoveryMs: number;
  readonly isLeaseLost: boolean;
  readonly elections: number;
}

export const writeOverloadScenarios: readonly Scenario[] = ["follower", "leader"].map((role) => ({
  name: `tls storm recovery, puts through the ${role}`,
  needs: CLIENT,
  findMissing,
  async run(site) {
    const { cluster, clientFlags } = await startTlsCluster(site, { keyType: "P-256" });
    const target = role === "leader" ? await cluster.leader() : (await cluster.followers())[0]!;
    const send = startLineClient(site, CLIENT, [...clientFlags, "--puts", target.tlsClientUrl!]);
    const run = async (rate: number, durationMs: number) =>
      JSON.parse(await send(`${rate} ${site.options.isQuick ? QUICK_MS : durationMs}`)) as Outcome;

    await run(0, WARM_UP_MS);
    const measure = async (): Promise<Figure[]> => {
      const capacity = (await run(0, CAPACITY_MS)).servedPerSecond;
      const outcome = await run(Math.ceil(OVERLOAD_FACTOR * capacity), OVERLOAD_MS);
      return [
        { name: "capacity", value: capacity, unit: "/s", better: "more" },
        { name: "offered", value: outcome.offeredPerSecond, unit: "/s", better: "more" },
        { name: "served in time", value: outcome.servedPerSecond, unit: "/s", better: "more" },
        { name: "recovery", value: outcome.recoveryMs / 1000, unit: "s", better: "less" },
        { name: "lost leases", value: Number(outcome.isLeaseLost), unit: "count", better: "less" },
        { name: "elections", value: outcome.elections, unit: "count", better: "less" },
      ];
    };
    // The client needs the members' CPU weight to keep its rate on a busy host.
    return withCpuLimits([send.pid], availableParallelism(), () =>
      withCpuLimits(pidsOf(cluster), CORES, measure),
    );
  },
}));
