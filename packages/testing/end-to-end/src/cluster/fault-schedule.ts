/**
 * Injects network, process and disk faults, one at a time, into a cluster running in network
 * namespaces. Every fault is temporary. After each one, writes must resume within ten election
 * timeouts, as reliability.md guarantees (P12). overlapping-faults.ts combines the network faults
 * with others.
 */

import { assert } from "@kvorum/base";
import {
  type Cluster,
  type ClusterMember,
  drillLimitMs,
  type NamespaceNetwork,
  pause,
  SystemCallFaults,
} from "@kvorum/testkit";
import type { ClusterLoad } from "./cluster-load.ts";
import { nextCommittedWriteMs } from "./leader-loss.ts";

export interface FaultScene {
  readonly cluster: Cluster;
  readonly network: NamespaceNetwork;
  readonly load: ClusterLoad;
}

export interface ClusterFault {
  readonly name: string;
  /**
   * Whether the fault behaves differently in a larger cluster, and so is worth running there too.
   */
  readonly dependsOnSize?: boolean;
  /** External programs that the fault requires. */
  readonly needs: readonly string[];
  /** Injects the fault and returns a function that clears it. */
  readonly begin: (scene: FaultScene) => Promise<() => Promise<void>>;
}

const ELECTION_TIMEOUT_MS = 1000;
/**
 * Longer than the maximum randomized election timeout, so that a new leader is elected during the
 * fault.
 */
const FAULT_MS = 2600;
const LOSS_PERCENT = 15;
const SLOW_SYNC_MS = 400;

export const networkFaults: readonly ClusterFault[] = [
  {
    name: "leader cut off",
    needs: [],
    begin: async (scene) => {
      const { leader, others } = await roles(scene);
      scene.network.cut([leader], others);
      return healed(scene);
    },
  },
  {
    name: "leader hears nobody",
    needs: [],
    begin: async (scene) => {
      const { leader, others } = await roles(scene);
      for (const from of others) scene.network.cutOneWay({ from, to: leader });
      return healed(scene);
    },
  },
  {
    name: "nobody hears the leader",
    dependsOnSize: true,
    needs: [],
    begin: async (scene) => {
      const { leader, others } = await roles(scene);
      for (const to of others) scene.network.cutOneWay({ from: leader, to });
      return healed(scene);
    },
  },
  {
    name: "leader in a minority",
    dependsOnSize: true,
    needs: [],
    begin: async (scene) => {
      const { leader, others } = await roles(scene);
      const companions = others.slice(0, Math.floor((others.length - 1) / 2));
      const majority = others.filter((member) => !companions.includes(member));
      scene.network.cut([leader, ...companions], majority);
      return healed(scene);
    },
  },
  {
    name: "majorities in a ring",
    dependsOnSize: true,
    needs: [],
    begin: async (scene) => {
      // A smaller ring has no distinct majorities, so cut one link instead.
      if (scene.cluster.present.length > 4) scene.network.cutToRing();
      else {
        const { leader, others } = await roles(scene);
        scene.network.cut([leader], others.slice(0, 1));
      }
      return healed(scene);
    },
  },
  {
    name: "packets lost",
    dependsOnSize: true,
    needs: [],
    begin: async (scene) => {
      scene.network.lose(LOSS_PERCENT);
      return healed(scene);
    },
  },
];

export const clusterFaults: readonly ClusterFault[] = [
  ...networkFaults,
  {
    name: "leader paused",
    needs: [],
    begin: async (scene) => {
      const leader = await scene.cluster.leader();
      leader.pause();
      return async () => leader.resume();
    },
  },
  {
    name: "follower paused",
    needs: [],
    begin: async (scene) => {
      const [follower] = await scene.cluster.followers();
      follower!.pause();
      return async () => follower!.resume();
    },
  },
  {
    name: "leader's disk slow",
    needs: ["strace"],
    begin: async (scene) => slowDisk(await scene.cluster.leader()),
  },
  {
    name: "follower's disk slow",
    needs: ["strace"],
    begin: async (scene) => slowDisk((await scene.cluster.followers())[0]!),
  },
];

/**
 * Injects a fault, then clears it.
 * @returns the milliseconds from clearing the fault to the next committed write.
 */
export async function sufferFault(fault: ClusterFault, scene: FaultScene): Promise<number> {
  const end = await fault.begin(scene);
  try {
    await pause(FAULT_MS);
  } finally {
    await end();
  }
  const survivors = scene.cluster.up;
  const recoveryMs = await nextCommittedWriteMs(scene.load, {
    survivors,
    sinceMs: performance.now(),
  });
  assert(
    recoveryMs <= drillLimitMs(10 * ELECTION_TIMEOUT_MS),
    `${fault.name}: ${recoveryMs.toFixed(0)} ms from the end of the fault to the next write`,
  );
  await scene.cluster.allServing();
  return recoveryMs;
}

async function roles({ cluster }: FaultScene): Promise<{ leader: number; others: number[] }> {
  const member = await cluster.leader();
  const indexOf = (one: ClusterMember): number => cluster.members.indexOf(one);
  const others = cluster.present.filter((one) => one !== member).map(indexOf);
  return { leader: indexOf(member), others };
}

function healed({ network }: FaultScene): () => Promise<void> {
  return async () => network.heal();
}

async function slowDisk(member: ClusterMember): Promise<() => Promise<void>> {
  const faults = await SystemCallFaults.attach(member.pid!, {
    calls: "fdatasync,fsync",
    effect: `delay_exit=${SLOW_SYNC_MS * 1000}`,
  });
  return async () => {
    const syncsCount = faults.faults().length;
    await faults.detach();
    assert(syncsCount > 0, `no sync of ${member.label} was slow`);
  };
}
