/**
 * Creates a cluster on a fault-free network, for tests with a scripted scenario. No member is
 * started.
 */

import { SeededRandom } from "@kvorum/base";
import { SimulatedCluster } from "../cluster/cluster.ts";
import { Network } from "../environment/network.ts";
import { Scheduler } from "../environment/scheduler.ts";
import { Trace } from "../environment/trace.ts";
import { makePlan, type Plan } from "../run/plan.ts";

export function makeCluster(
  membersCount: number,
  changes: Partial<Plan["settings"]> = {},
): { cluster: SimulatedCluster; scheduler: Scheduler; network: Network } {
  const scheduler = new Scheduler();
  const trace = new Trace(null);
  const network: Network = new Network({ scheduler, trace, random: new SeededRandom(1) });
  const cluster = new SimulatedCluster({
    scheduler,
    trace,
    network,
    random: new SeededRandom(2),
    settings: { ...makePlan(1).settings, ...changes },
    clientWire: { scheduler, delayMs: () => 1, streamWindowBytes: 65_536 },
    progressNotifyIntervalMs: 5000,
    clockOf: () => ({ rate: 1, monotonicStartMs: 0 }),
    timerDelayMs: () => 0,
    log: null,
    opened: () => {},
  });
  cluster.found(membersCount);
  return { cluster, scheduler, network };
}
