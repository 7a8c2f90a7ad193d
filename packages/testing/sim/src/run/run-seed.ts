/**
 * Runs one seed in four phases. First, clients run while faults are injected. Next, a majority of
 * the members is healed and must make progress (P12). Then all members must converge to the same
 * state. Finally, every checker runs on the recorded history. See docs/spec/reliability.md 3 to 5.
 */

import { SeededRandom } from "@kvorum/base";
import type { MembershipChange } from "../checks/acknowledged-changes.ts";
import { COMPACTION_CLIENT } from "../checks/automatic-compactions.ts";
import { SimulatedCluster, type SimulatedMember } from "../cluster/cluster.ts";
import { Network } from "../environment/network.ts";
import { SimulatedCrash } from "../environment/process.ts";
import { Scheduler } from "../environment/scheduler.ts";
import { Trace, type TraceReader } from "../environment/trace.ts";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { Administrator } from "./administrator.ts";
import { AuthOperator } from "./auth-operator.ts";
import { Faults } from "./faults.ts";
import { HealingPhases, SUPERVISION_MS } from "./healing-phases.ts";
import { hasReleases, type Plan } from "./plan.ts";
import { PROBE_CLIENT } from "./progress-probe.ts";
import { Releases } from "./releases.ts";
import { Replacements } from "./replacements.ts";
import { RunChecks } from "./run-checks.ts";
import { GUEST_CLIENT, RunClients } from "./run-clients.ts";
import { RunLoop } from "./run-loop.ts";
import { SideRequests } from "./side-requests.ts";

export interface RunOptions {
  readonly onTrace?: TraceReader;
  readonly onLog?: (member: string, line: string) => void;
}

export interface RunResult {
  readonly seed: number;
  readonly violations: readonly string[];
  readonly traceHash: string;
  readonly figures: { readonly [name: string]: number };
  readonly faults: { readonly [kind: string]: number | undefined };
  readonly crashPoints: ReadonlyMap<string, number>;
  /** Duration of the run, in true time. */
  readonly simulatedMs: number;
}

export async function runSeed(plan: Plan, options: RunOptions = {}): Promise<RunResult> {
  const rejections: string[] = [];
  const onUnhandled = (error: unknown): void => {
    if (error instanceof SimulatedCrash) return;
    rejections.push(error instanceof Error ? (error.stack ?? error.message) : String(error));
  };
  process.on("unhandledRejection", onUnhandled);
  // A member's microtasks run outside its simulated process, which cannot catch their errors.
  process.on("uncaughtException", onUnhandled);
  const restoreWal = setWalDefaults(plan.segmentBytes);
  try {
    const run = new Run(plan, options);
    const result = await run.whole();
    // Unhandled rejections are reported after the microtask queue drains.
    await new Promise((resolve) => setImmediate(resolve));
    const unhandled = rejections.map((text) => `unhandled error: ${text}`);
    return { ...result, violations: [...result.violations, ...unhandled] };
  } finally {
    restoreWal();
    process.off("unhandledRejection", onUnhandled);
    process.off("uncaughtException", onUnhandled);
  }
}

class Run {
  readonly #plan: Plan;
  readonly #scheduler = new Scheduler();
  readonly #trace: Trace;
  readonly #network: Network;
  readonly #cluster: SimulatedCluster;
  readonly #administrator: Administrator;
  readonly #replacements: Replacements;
  readonly #faults: Faults;
  readonly #releases: Releases;
  readonly #auth: AuthOperator;
  readonly #sideRequests: SideRequests;
  readonly #loop: RunLoop;
  readonly #checks: RunChecks;
  readonly #clients: RunClients;
  readonly #healing: HealingPhases;

  constructor(plan: Plan, options: RunOptions) {
    this.#plan = plan;
    const seeds = new SeededRandom(plan.seed + 0x5eed);
    const random = (): SeededRandom => new SeededRandom(seeds.nextUint32());
    const scheduler = this.#scheduler;
    this.#trace = new Trace(options.onTrace ?? null);
    const trace = this.#trace;
    this.#network = new Network({ scheduler, trace, random: random() });
    this.#network.settings = plan.network;
    this.#network.snapshotCutPermille = plan.snapshotCutPermille;
    const loop = new RunLoop(scheduler, trace);
    this.#loop = loop;
    const clock = random();
    const timers = random();
    const wire = random();
    this.#cluster = new SimulatedCluster({
      scheduler,
      trace,
      network: this.#network,
      random: random(),
      settings: plan.settings,
      clientWire: {
        scheduler,
        delayMs: () => (plan.clientDelayMs * (1 + wire.below(1000))) / 1000,
        streamWindowBytes: plan.streamWindowBytes,
      },
      progressNotifyIntervalMs: plan.progressNotifyIntervalMs,
      hasSignedTokens: plan.auth?.hasSignedTokens ?? false,
      variant: plan.variant ?? {},
      clockOf: () => ({
        rate: drawRate(clock, plan.maxClockRate),
        monotonicStartMs: clock.below(1_000_000),
      }),
      // A late timer counts as a fault, so timers are never delayed beyond the end of the fault
      // phase.
      timerDelayMs: () =>
        plan.maxTimerDelayMs > 0 && timers.below(1000) === 0
          ? Math.min(
              timers.below(plan.maxTimerDelayMs),
              Math.max(0, plan.durationMs - scheduler.nowMs),
            )
          : 0,
      log: options.onLog ?? null,
      opened: (member) => {
        this.#checks.opened(member);
        this.#healing.opened(member);
      },
    });
    this.#checks = new RunChecks({ plan, loop, cluster: this.#cluster, network: this.#network });
    this.#administrator = new Administrator({
      cluster: this.#cluster,
      scheduler,
      trace,
      random: random(),
    });
    this.#administrator.moveWatches = () => this.#clients.moveWatches();
    const crashes = new SeededRandom(plan.seed + 0xacc);
    this.#administrator.acknowledged = (member, change, durationMs) => {
      this.#checks.changes.acknowledged(member, change, durationMs);
      if (scheduler.nowMs < plan.durationMs && crashes.chance(1, 2))
        this.#crashAfter(member, change, crashes);
    };
    this.#replacements = new Replacements({
      cluster: this.#cluster,
      scheduler,
      administrator: this.#administrator,
      random: new SeededRandom(plan.seed + 0xd15c),
    });
    this.#releases = new Releases({
      cluster: this.#cluster,
      administrator: this.#administrator,
      scheduler,
      trace,
    });
    this.#auth = new AuthOperator({ administrator: this.#administrator, scheduler });
    if (plan.auth !== null) this.#administrator.credentials = this.#auth.root;
    this.#sideRequests = new SideRequests({
      cluster: this.#cluster,
      administrator: this.#administrator,
      random: new SeededRandom(plan.seed + 0x51de),
    });
    const parts = {
      plan,
      scheduler,
      trace,
      cluster: this.#cluster,
      network: this.#network,
      administrator: this.#administrator,
      releases: this.#releases,
      auth: this.#auth,
      replacements: this.#replacements,
    };
    const checks = this.#checks;
    this.#faults = new Faults({ ...parts, sideRequests: this.#sideRequests });
    this.#clients = new RunClients({ ...parts, checks, random });
    this.#healing = new HealingPhases({ ...parts, loop, checks, clients: this.#clients });
  }

  async whole(): Promise<RunResult> {
    const plan = this.#plan;
    const cluster = this.#cluster;
    cluster.found(plan.membersCount);
    for (const [i, member] of cluster.members.entries()) {
      member.disk.settings = plan.disk;
      member.release = plan.releases[i % plan.releases.length]!;
      cluster.start(member);
    }
    this.#supervise();
    if (hasReleases(plan)) this.#releases.begin();
    if (plan.auth !== null) {
      this.#auth.begin(plan.clientsCount, plan.auth, new SeededRandom(plan.seed + 1));
      if (plan.hasLeaseGuest === true) this.#auth.addGuest(GUEST_CLIENT);
      // Clients that start before the setup finishes run without auth.
      const untilMs = plan.auth.isOnFromStart ? plan.durationMs / 2 : 0;
      await this.#loop.until(untilMs, () => this.#auth.isIdle);
    }
    this.#clients.start();
    if (plan.sideRequestsMs !== undefined) this.#sideRequests.start(plan.sideRequestsMs);
    await this.#loop.simulate(plan.durationMs);
    this.#sideRequests.stop();
    this.#faults.end();
    this.#releases.pause();
    if (!this.#loop.isFinished) await this.#healing.requireProgress();
    if (!this.#loop.isFinished) await this.#healing.requireAgreement();
    if (!this.#loop.isFinished) await this.#healing.reopenAll();
    return this.#result();
  }

  /** Crashes a member that has just acknowledged a change. A removed member is never started again. */
  #crashAfter(member: SimulatedMember, { kind, id }: MembershipChange, random: SeededRandom): void {
    const cluster = this.#cluster;
    cluster.crash(member, random.pick(["power", "exit"] as const), "after a membership change");
    const removed = cluster.members.find((one) => kind === "removed" && one.id === id);
    if (removed !== undefined && removed !== member) cluster.retire(removed);
  }

  /** Restarts members that are down, as a process supervisor would. */
  #supervise(): void {
    this.#scheduler.after(SUPERVISION_MS, () => {
      this.#supervise();
      this.#checks.versions.checkServing();
      if (this.#healing.isReopening) return;
      for (const member of this.#cluster.members) {
        if (!member.isUp && !member.isRemoved && !member.isHeldDown) this.#cluster.start(member);
      }
    });
  }

  #result(): RunResult {
    const plan = this.#plan;
    const { violations, figures } = this.#checks.finish((client) => {
      if (client === PROBE_CLIENT || client === COMPACTION_CLIENT) return null;
      return AuthOperator.userOf(client === GUEST_CLIENT ? client : client % plan.clientsCount);
    });
    const { counts } = this.#cluster;
    return {
      seed: plan.seed,
      violations,
      traceHash: this.#trace.hash,
      faults: this.#faults.counts,
      crashPoints: this.#cluster.crashPointsHit,
      simulatedMs: this.#scheduler.nowMs,
      figures: {
        events: this.#scheduler.eventsCount,
        ...figures,
        sideRequests: this.#sideRequests.succeededCount,
        starts: counts.starts,
        crashes: counts.crashes,
        crashPoints: counts.crashPoints,
        failures: counts.failures,
        messages: this.#network.counts.delivered,
        lost: this.#network.counts.lost,
        overflowed: this.#network.counts.overflowed,
        snapshots: this.#network.counts.snapshots,
        snapshotsCut: this.#network.counts.snapshotsCut,
        membersAdded: this.#administrator.counts.added,
        membersRemoved: this.#administrator.counts.removed,
        promoted: this.#administrator.counts.promoted,
        damaged: counts.damaged,
        replaced: this.#replacements.replacedCount,
        ...this.#releases.counts,
      },
    };
  }
}

function drawRate(random: SeededRandom, maxRate: number): number {
  if (maxRate === 1) return 1;
  const rate = 1 + ((maxRate - 1) * random.below(1001)) / 1000;
  return random.chance(1, 2) ? rate : 1 / rate;
}
