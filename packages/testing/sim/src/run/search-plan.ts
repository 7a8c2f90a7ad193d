/**
 * Extends a seed's basic plan for the searches, with smaller limits, shorter intervals, failovers and
 * more kinds of requests. Pinned seeds, planted bugs and scripted scenarios use the basic plan, so a
 * change to this file does not affect them.
 */

import { SeededRandom } from "@kvorum/base";
import { calmDisk } from "../environment/disk.ts";
import { calmNetwork } from "../environment/network.ts";
import { makePlan, type Plan } from "./plan.ts";
import type { PlannedFault } from "./planned-fault.ts";
import { costsMembers } from "./storm-plan.ts";

const EARLIEST_FAILOVER_MS = 500;

export function makeSearchPlan(seed: number, durationMs: number): Plan {
  const random = new SeededRandom(seed ^ 0x5ea7c4);
  const isBusy = random.chance(1, 6);
  const basic = makePlan(seed, durationMs);
  const isGrowing = basic.membersCount <= 2 && random.chance(1, 2);
  const plan = isBusy ? toBusyPlan(basic) : isGrowing ? toGrowingPlan(basic, random) : basic;
  const failovers = isBusy || random.chance(1, 3) ? drawFailovers(random, durationMs) : [];
  return {
    ...plan,
    settings: { ...plan.settings, ...drawSettings(random) },
    faults: [...plan.faults, ...failovers].sort((a, b) => a.atMs - b.atMs),
    hasLeaseGuest: plan.auth !== null,
    ...(random.chance(2, 3) ? { sideRequestsMs: random.pick([20, 100]) } : {}),
    // Shorter leases get no checkpoints. Others do after half their TTL, or a second at a transfer.
    ...(random.chance(1, 4)
      ? { leaseTtlSeconds: 10, holderPauseMs: durationMs > 6000 ? 5500 : 1200 }
      : {}),
    contendersCount: plan.auth === null && random.chance(1, 3) ? 3 : 0,
    hasManyWatches: random.chance(1, 16),
    variant: {
      forwardsSingleRenewals: random.chance(1, 5),
      ...(random.chance(1, 2) ? { readsBudgetBytes: random.pick([100, 1000]) } : {}),
      ...(random.chance(1, 2) ? { fragmentBytes: random.pick([100, 300]) } : {}),
    },
  };
}

/** Most plans spend much of their time without a quorum. This one recovers quickly from each failover. */
function toBusyPlan(plan: Plan): Plan {
  return {
    ...plan,
    membersCount: Math.max(3, plan.membersCount),
    meanThinkMs: 10,
    settings: {
      ...plan.settings,
      heartbeatIntervalMs: 20,
      electionTimeoutMs: 200,
      snapshotCatchUpEntries: Math.max(30, plan.settings.snapshotCatchUpEntries),
    },
    network: calmNetwork,
    disk: calmDisk,
    faults: plan.faults.filter(({ kind }) => kind === "auth" || kind === "version"),
  };
}

/** A single member, to which an operator adds a second voter and then withdraws it. */
function toGrowingPlan(plan: Plan, random: SeededRandom): Plan {
  const added = Array.from({ length: Math.ceil(plan.durationMs / 1000) }, (_, second) => ({
    atMs: EARLIEST_FAILOVER_MS + 1000 * second,
    kind: "absentVoter" as const,
    seed: random.nextUint32(),
  }));
  const kept = plan.faults.filter(({ kind }) => kind !== "membership" && !costsMembers(kind));
  return { ...plan, membersCount: 1, faults: [...kept, ...added] };
}

function drawSettings(random: SeededRandom): Partial<Plan["settings"]> {
  const entryRing = {
    maxBytes: random.pick([300, 600, 1000, 2000]),
    maxEntries: random.pick([16, 256, 256]),
  };
  const watchLimits = {
    turnWatchers: random.pick([1, 3, 100]),
    scannedEvents: random.pick([1, 4, 30]),
    rejectedBytes: random.pick([0, 300, 10_000]),
  };
  const snapshotIntervals = { minMs: random.pick([0, 100]), purgeMs: random.pick([50, 500]) };
  return {
    ...(random.chance(7, 8) ? { entryRing } : {}),
    ...(random.chance(1, 2) ? { watchLimits } : {}),
    ...(random.chance(1, 2) ? { snapshotIntervals } : {}),
    ...(random.chance(1, 3) ? { authTokenTtlMs: 5000 } : {}),
    ...(random.chance(1, 6)
      ? { autoCompaction: { mode: "periodic", windowMs: random.pick([300, 1000]) } }
      : {}),
    ...(random.chance(1, 10) ? { quotaBackendBytes: random.pick([5000, 10_000, 20_000]) } : {}),
    comparesHistories: true,
    leaseCheckpoints: random.chance(1, 2),
    leaseCheckpointsPersist: random.chance(1, 2),
    priorityRequests: random.chance(1, 2),
  };
}

function drawFailovers(random: SeededRandom, durationMs: number): PlannedFault[] {
  const spanMs = durationMs - EARLIEST_FAILOVER_MS;
  return Array.from({ length: Math.ceil(spanMs / 700) }, () => ({
    atMs: EARLIEST_FAILOVER_MS + random.below(spanMs),
    kind: "failover",
    seed: random.nextUint32(),
  }));
}
