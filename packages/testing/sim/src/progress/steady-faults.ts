/** Faults that impair one member for a long time, while the others form a working quorum. */

import type { SeededRandom } from "@kvorum/base";
import type { SimulatedMember } from "../cluster/cluster.ts";
import type { ScriptedCluster } from "../testing/scripted-cluster.ts";

export interface FaultTarget extends ScriptedCluster {
  readonly victim: SimulatedMember;
  readonly others: readonly SimulatedMember[];
  readonly random: SeededRandom;
}

export interface SteadyFault {
  readonly name: string;
  /** What the impaired member can still do. A member that applies entries also reaches the leader. */
  readonly ability: "applies" | "reaches the leader" | "none";
  inject(target: FaultTarget): void | Promise<void>;
}

export const STEADY_FAULTS: readonly SteadyFault[] = [
  {
    name: "a slow link",
    ability: "applies",
    inject({ network, victim, others, random }) {
      const delayMs = 2500 + random.below(3000);
      for (const other of others) network.delayAppends(other.name, victim.name, delayMs);
    },
  },
  {
    name: "packet loss",
    ability: "applies",
    inject({ network, random }) {
      // Bursts of stalled connections, each followed by a working one.
      const period = 5 + random.below(3);
      let count = 0;
      network.stallsRequest = () => ++count % period !== 0;
    },
  },
  {
    name: "a stalled disk",
    ability: "reaches the leader",
    inject({ victim: { disk, life } }) {
      // The member has reached its limit on unsynced entries, so it cannot hide the stall.
      Object.assign(life!.node!.core.config, { maxEarlyEntries: 0 });
      disk.settings = { ...disk.settings, slowSyncEvery: 1, slowSyncMs: 25_000 };
    },
  },
  {
    name: "a partition",
    ability: "none",
    inject({ cut, victim, others }) {
      for (const other of others) cut(victim, other);
    },
  },
  {
    name: "a one-way link",
    ability: "none",
    inject({ network, victim, others }) {
      for (const other of others) network.cut(victim.name, other.name);
    },
  },
];
