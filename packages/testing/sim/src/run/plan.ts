/**
 * Derives a plan from a seed: the cluster's shape and settings, the behavior of its network, disks
 * and clocks, and the list of faults. All random choices are made before the run starts, so that
 * removing one fault during shrinking does not change the other faults.
 *
 * As in swarm testing, each fault class is disabled in a third of the seeds. This tests the
 * remaining classes in its absence. See docs/spec/reliability.md 4.
 */

import { SeededRandom } from "@kvorum/base";
import { type WorkloadProfile, workloadProfiles } from "@kvorum/testkit";
import type { CommonSettings } from "../cluster/cluster.ts";
import type { MemberVariant } from "../cluster/member-incarnation.ts";
import type { DiskSettings } from "../environment/disk.ts";
import type { NetworkSettings } from "../environment/network.ts";
import { type AuthPlan, planAuth } from "./auth-operator.ts";
import { faultClasses, type PlannedFault } from "./planned-fault.ts";
import { planReleases } from "./releases.ts";
import { drawStalls } from "./stall-plan.ts";
import { drawStorms } from "./storm-plan.ts";

export interface Plan {
  readonly seed: number;
  readonly membersCount: number;
  readonly clientsCount: number;
  /** Further clients that only read, preferably from members that are cut off or behind. */
  readonly readersCount: number;
  readonly profiles: readonly WorkloadProfile[];
  /** Mean delay between a client's requests. */
  readonly meanThinkMs: number;
  readonly leaseTtlSeconds: number;
  /** Duration of the fault phase. */
  readonly durationMs: number;
  readonly settings: CommonSettings;
  readonly network: NetworkSettings;
  readonly snapshotCutPermille: number;
  readonly disk: DiskSettings;
  readonly segmentBytes: number;
  /** Monotonic clock rates are between `1 / maxClockRate` and `maxClockRate`. */
  readonly maxClockRate: number;
  /** One timer in a thousand fires late, by up to this delay. */
  readonly maxTimerDelayMs: number;
  readonly clientDelayMs: number;
  readonly streamWindowBytes: number;
  readonly progressNotifyIntervalMs: number;
  readonly faults: readonly PlannedFault[];
  /** The server versions that the initial members run, assigned round-robin. */
  readonly releases: readonly string[];
  /** Null if auth is never enabled. */
  readonly auth: AuthPlan | null;
  /** Mean delay between the requests of `SideRequests`. If absent, there are none. */
  readonly sideRequestsMs?: number;
  /** Whether a client with few permissions uses the other clients' leases. Requires `auth`. */
  readonly hasLeaseGuest?: boolean;
  /** The number of clients of the Lock and Election services. They have no credentials. */
  readonly contendersCount?: number;
  /** Whether a client opens more watches than the initial size of a member's tables. */
  readonly hasManyWatches?: boolean;
  /** How long the lease holder sometimes stops renewing, so that its lease gets a checkpoint. */
  readonly holderPauseMs?: number;
  readonly variant?: MemberVariant;
}

/**
 * The fractions of a plan that a run uses. A value of 1 means the whole plan. The shrinker halves
 * these fractions.
 */
export interface PlanShares {
  readonly duration?: number;
  readonly clients?: number;
  /** Indexes of the faults to omit. */
  readonly withoutFaults?: ReadonlySet<number>;
}

/**
 * Settings that turn even a two-key range into a large read, which takes many event-loop
 * iterations.
 */
export const tinyReads: Pick<Plan["settings"], "readSizes" | "jobSliceMs"> = {
  readSizes: {
    smallKeys: 1,
    smallBytes: 100,
    smallCountKeys: 1,
    sliceKeys: 1,
    chunkBytes: 60,
  },
  jobSliceMs: 0,
};

/**
 * Flow limits that are exceeded by just a few entries, so that members are constantly overloaded.
 */
const tinyFlow: Pick<Plan["settings"], "flowLimits"> = {
  flowLimits: {
    unappliedEntries: 20,
    pendingBackendBytes: 5000,
    uncommittedBytes: 2000,
    applyingBytes: 300,
    earlyEntries: 10,
    earlyBytes: 500,
    inflightBytes: 600,
    messageBytes: 200,
  },
};

const MIB = 1 << 20;

/** The workload fills the first queue with a burst, and the second while its link is clogged. */
const linkCapacities = [
  { streamBytesPerMs: 50, streamQueueBytes: 1000 },
  { streamBytesPerMs: 1000, streamQueueBytes: 4000 },
  { streamBytesPerMs: 100_000, streamQueueBytes: MIB },
];

/** Settings that make a small store compact, checkpoint and catch up like a large one. */
const largeStore: Pick<Plan["settings"], "catchUpLogBytes" | "largeStoreBytes"> = {
  catchUpLogBytes: MIB,
  largeStoreBytes: 0,
};

/** A fault phase that finds most of the bugs that longer ones find, and keeps the tests short. */
export const TEST_DURATION_MS = 3000;

export function makePlan(seed: number, durationMs = 6000): Plan {
  const random = new SeededRandom(seed);
  const between = (low: number, high: number): number => low + random.below(high - low + 1);
  const off = (): boolean => random.chance(1, 3);

  const membersCount = random.pick([1, 2, 3, 3, 3, 3, 3, 4, 5, 5]);
  const heartbeatIntervalMs = random.pick([20, 50, 100]);
  const electionTicks = random.pick([5, 10, 10, 20]);
  const electionTimeoutMs = heartbeatIntervalMs * electionTicks;
  const isSmall = random.chance(1, 2);
  const settings: Plan["settings"] = {
    heartbeatIntervalMs,
    electionTimeoutMs,
    preVote: random.chance(3, 4),
    fastFailover: seed % 5 !== 1,
    forceNewCluster: false,
    initialElectionTickAdvance: random.chance(2, 3),
    strictReconfigCheck: random.chance(1, 3),
    snapshotCount: isSmall ? between(5, 60) : between(100, 1000),
    snapshotCatchUpEntries: isSmall ? between(5, 50) : between(50, 5000),
    maxRequestBytes: 1.5 * MIB,
    maxTxnOps: 128,
    quotaBackendBytes: random.chance(1, 12) ? between(40_000, 400_000) : 0,
    maxLearners: 2,
    backendBatchIntervalMs: random.pick([5, 20, 100, 500]),
    backendBatchLimit: random.pick([1, 10, 1000]),
    defersSmallCommits: seed % 3 === 0,
    compactionBatchLimit: random.pick([5, 50, 1000]),
    compactionSleepIntervalMs: random.pick([1, 10]),
    autoCompaction: random.chance(1, 6) ? { mode: "revision", keepRevisions: 50 } : null,
    corruptCheckMs: random.chance(1, 4) ? 1000 : 0,
    comparesHistories: false,
    compactHashCheckMs: random.chance(1, 4) ? 700 : 0,
    downgradeCheckMs: 5000,
    maxWalFiles: random.pick([0, 2, 5]),
    maxSnapshotFiles: random.pick([0, 2, 5]),
    warningApplyDurationMs: 100,
    unsafeNoFsync: false,
    ...(seed % 3 === 0 ? tinyReads : {}),
    ...(seed % 4 === 1 ? tinyFlow : {}),
    ...(seed % 7 < 3 ? largeStore : {}),
  };

  const isNetworkBad = !off();
  const network: NetworkSettings = {
    meanDelayMs: isNetworkBad ? random.pick([0.2, 1, 5, 20, 60]) : 0.5,
    lossPermille: isNetworkBad && !off() ? random.pick([1, 10, 50, 200]) : 0,
    doublePermille: isNetworkBad && !off() ? random.pick([10, 100, 400]) : 0,
    reorders: isNetworkBad && !off(),
    deliversToLaterLife: isNetworkBad && !off(),
    snapshotBytesPerMs: random.pick([20, 200, 10_000]),
    ...new SeededRandom(seed + 0x11c).pick(linkCapacities),
  };
  const isDiskSlow = !off();
  const disk: DiskSettings = {
    meanSyncMs: isDiskSlow ? random.pick([0.2, 1, 5, 20]) : 0.3,
    slowSyncEvery: isDiskSlow && random.chance(1, 2) ? between(50, 400) : 0,
    slowSyncMs: random.pick([100, 500, 2000]),
    meanCommitMs: random.pick([1, 10, 100, 500]),
  };
  const isClockOff = !off();

  const enabled = faultClasses.filter(() => !off());
  const faults: PlannedFault[] = [];
  if (enabled.length > 0) {
    const count = between(0, Math.ceil(durationMs / 400));
    for (let i = 0; i < count; i++) {
      faults.push({
        atMs: 300 + random.below(durationMs - 300),
        kind: random.pick(enabled),
        seed: random.nextUint32(),
      });
    }
    faults.sort((a, b) => a.atMs - b.atMs);
  }
  const clientsCount = between(1, 6);
  const profiles = Array.from({ length: clientsCount }, () => random.pick(workloadProfiles));
  const plan = {
    seed,
    membersCount,
    clientsCount,
    readersCount: membersCount === 1 ? 1 : 3,
    profiles,
    meanThinkMs: random.pick([10, 30, 80]),
    leaseTtlSeconds: 1 + (seed % 3),
    durationMs,
    settings,
    network,
    snapshotCutPermille: off() ? 0 : random.pick([100, 500]),
    disk,
    segmentBytes: random.pick([16_384, 65_536, 262_144]),
    // Without pre-vote, a member whose clock runs four times as fast prevents the others from
    // completing an election.
    maxClockRate: isClockOff ? random.pick([1.01, 1.3, settings.preVote ? 2 : 1.3]) : 1,
    maxTimerDelayMs: isClockOff && !off() ? random.pick([5, 100, 1000, 10_000]) : 0,
    clientDelayMs: random.pick([0.1, 1, 10]),
    streamWindowBytes: random.pick([200, 2000, 65_536]),
    progressNotifyIntervalMs: random.pick([100, 500, 5000]),
  };
  const storms = drawStorms(seed, durationMs);
  const { initialReleases, faults: versionFaults } = planReleases(random, durationMs);
  const { auth, faults: authFaults } = planAuth(random, durationMs);
  return {
    ...plan,
    auth,
    releases: initialReleases,
    faults: [
      ...faults,
      ...storms,
      ...drawStalls(seed, durationMs),
      ...versionFaults,
      ...authFaults,
    ].sort((a, b) => a.atMs - b.atMs),
  };
}

/** Returns the part of a plan that a shrunk run uses. */
export function takeShares(plan: Plan, shares: PlanShares): Plan {
  const durationMs = Math.max(500, Math.round(plan.durationMs * (shares.duration ?? 1)));
  const clientsCount = Math.max(1, Math.round(plan.clientsCount * (shares.clients ?? 1)));
  return {
    ...plan,
    durationMs,
    clientsCount,
    readersCount: Math.floor(plan.readersCount * (shares.clients ?? 1)),
    faults: plan.faults.filter(
      ({ atMs }, i) => atMs < durationMs && shares.withoutFaults?.has(i) !== true,
    ),
  };
}

/** Whether members run different releases at any point in the run. */
export function hasReleases({ faults, releases }: Plan): boolean {
  return releases.length > 1 || faults.some(({ kind }) => kind === "version");
}
