/**
 * Runs one seed in four phases. First, clients run while faults are injected. Next, a majority of
 * the members is healed and must make progress (P12). Then all members must converge to the same
 * state. Finally, every checker runs on the recorded history. See docs/spec/reliability.md 3 to 5.
 */

import { latin1ToBytes, SeededRandom } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import {
  checkHistory,
  defaultWorkloadPrefix,
  HistoryRecorder,
  violationsText,
  WorkloadClient,
} from "@kvorum/testkit";
import { AcknowledgedChanges, type MembershipChange } from "../checks/acknowledged-changes.ts";
import { AppliedLog } from "../checks/applied-log.ts";
import { AuthStates } from "../checks/auth-states.ts";
import { AutomaticCompactions, COMPACTION_CLIENT } from "../checks/automatic-compactions.ts";
import { checkClientPermissions } from "../checks/client-permissions.ts";
import { ClusterVersions } from "../checks/cluster-versions.ts";
import { LeaseDeadlines } from "../checks/lease-deadlines.ts";
import { checkLockGrants } from "../checks/lock-grants.ts";
import { checkStoreAgainstLog, RaftInvariants } from "../checks/raft-invariants.ts";
import { ReplicatedStates } from "../checks/replicated-states.ts";
import { SubmittedWrites } from "../checks/submitted-writes.ts";
import { type ClientOptions, SimulatedClient } from "../cluster/client.ts";
import { SimulatedCluster, type SimulatedMember } from "../cluster/cluster.ts";
import { Contender, type Grant } from "../cluster/contender.ts";
import { leaseGuestWorkload } from "../cluster/lease-guest.ts";
import { LeaseHolder } from "../cluster/lease-holder.ts";
import { laggingMembers, readWorkload } from "../cluster/readers.ts";
import { calmDisk } from "../environment/disk.ts";
import { calmNetwork, Network } from "../environment/network.ts";
import { SimulatedCrash } from "../environment/process.ts";
import { Scheduler } from "../environment/scheduler.ts";
import { Trace, type TraceReader } from "../environment/trace.ts";
import { setWalDefaults } from "../environment/wal-settings.ts";
import { Administrator } from "./administrator.ts";
import { AuthOperator } from "./auth-operator.ts";
import { Faults } from "./faults.ts";
import type { Plan } from "./plan.ts";
import { Releases } from "./releases.ts";
import { Replacements } from "./replacements.ts";
import { rot } from "./rot.ts";
import { SideRequests } from "./side-requests.ts";
import { costsMembers } from "./storm-plan.ts";

/** Interval between checks for members that are down and should be restarted. */
const SUPERVISION_MS = 150;
/** Time limit for all members to converge to the same state at the end of a run, in true time. */
const AGREEMENT_MS = 60_000;
/** Maximum time that clients keep running while the operator replaces members. */
const REPLACEMENT_MS = 10_000;
/** Time allowed for watches to receive their outstanding events. */
const DELIVERY_MS = 1500;
/**
 * Extra time that the cluster gets to make progress, in addition to the election timeouts. A
 * starting member serves clients only after it has published its attributes. If publishing fails,
 * the member waits a full request timeout before it retries.
 */
const PROGRESS_SLACK_MS = 9000;
const PROBE_TIMEOUT_MS = 1000;
const PROBE_CLIENT = 1000;
const GUEST_CLIENT = 100;
const FIRST_CONTENDER = 200;
const MANY_WATCHES = 24;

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
  readonly #versions: ClusterVersions;
  readonly #auth: AuthOperator;
  /** Null if auth is never enabled. */
  readonly #authStates: AuthStates | null;
  readonly #recorder = new HistoryRecorder();
  readonly #clients: SimulatedClient[] = [];
  readonly #invariants = new RaftInvariants();
  readonly #leaseDeadlines: LeaseDeadlines;
  readonly #leaseHolder: LeaseHolder;
  readonly #applied: AppliedLog;
  readonly #changes = new AcknowledgedChanges((text) => this.#violate(text));
  readonly #writes = new SubmittedWrites((text) => this.#violate(text));
  readonly #states = new ReplicatedStates((text) => this.#violate(text));
  readonly #sideRequests: SideRequests;
  readonly #contenders: Contender[] = [];
  readonly #grants: Grant[] = [];
  /** Null unless the members compact periodically. */
  readonly #compactions: AutomaticCompactions | null = null;
  readonly #violations: string[] = [];
  /** Members that clients may use. Null means all members, as in the fault phase. */
  #usable: ReadonlySet<SimulatedMember> | null = null;
  /** The revision and hash that each reopened store must have, by member name. */
  #expected: Map<string, { readonly revision: number; readonly hash: number }> | null = null;
  #isFinished = false;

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
    this.#network.onSend = (message) => {
      this.#invariants.sent(message);
      this.#writes.sent(message);
    };
    this.#applied = new AppliedLog((text) => this.#violations.push(text));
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
      opened: (member) => this.#opened(member),
    });
    this.#administrator = new Administrator({
      cluster: this.#cluster,
      scheduler,
      trace,
      random: random(),
    });
    this.#administrator.moveWatches = () => {
      for (const client of this.#clients) client.watches.move();
    };
    const crashes = new SeededRandom(plan.seed + 0xacc);
    this.#administrator.acknowledged = (member, change, durationMs) => {
      this.#changes.acknowledged(member, change, durationMs);
      if (scheduler.nowMs < plan.durationMs && crashes.chance(1, 2))
        this.#crashAfter(member, change, crashes);
    };
    this.#replacements = new Replacements({
      cluster: this.#cluster,
      scheduler,
      administrator: this.#administrator,
      random: new SeededRandom(plan.seed + 0xd15c),
    });
    this.#versions = new ClusterVersions(this.#cluster, (text) => this.#violate(text));
    this.#releases = new Releases({
      cluster: this.#cluster,
      administrator: this.#administrator,
      scheduler,
      trace,
    });
    this.#auth = new AuthOperator({ administrator: this.#administrator, scheduler });
    const violation = (text: string): void => this.#violate(text);
    this.#authStates =
      plan.auth === null ? null : new AuthStates({ nowMs: () => scheduler.nowMs, violation });
    if (plan.auth !== null) this.#administrator.credentials = this.#auth.root;
    this.#sideRequests = new SideRequests({
      cluster: this.#cluster,
      administrator: this.#administrator,
      random: new SeededRandom(plan.seed + 0x51de),
    });
    this.#faults = new Faults({
      plan,
      scheduler,
      trace,
      cluster: this.#cluster,
      network: this.#network,
      administrator: this.#administrator,
      releases: this.#releases,
      auth: this.#auth,
      sideRequests: this.#sideRequests,
      replacements: this.#replacements,
    });
    for (let number = 0; number < plan.clientsCount; number++) {
      this.#clients.push(this.#client(number, random()));
    }
    this.#leaseDeadlines = new LeaseDeadlines(this.#cluster);
    this.#leaseHolder = new LeaseHolder({
      cluster: this.#cluster,
      random: random(),
      ttlSeconds: plan.leaseTtlSeconds,
      pauseMs: plan.holderPauseMs ?? 0,
      acknowledged: (renewal) => this.#leaseDeadlines.acknowledged(renewal),
    });
    for (let count = 0; count < plan.readersCount; count++) {
      this.#clients.push(this.#reader(this.#clients.length, random()));
    }
    if (plan.hasLeaseGuest === true) this.#clients.push(this.#guest(random()));
    for (let count = 0; count < (plan.contendersCount ?? 0); count++) {
      this.#contenders.push(this.#contender(FIRST_CONTENDER + count, random()));
    }
    if (plan.settings.autoCompaction?.mode === "periodic") {
      this.#compactions = new AutomaticCompactions({
        windowMs: plan.settings.autoCompaction.windowMs / plan.maxClockRate,
        recorder: this.#recorder,
        nowMs: () => scheduler.nowMs,
        violation,
      });
    }
  }

  #contender(number: number, random: SeededRandom): Contender {
    const granted = (grant: Grant): void => void this.#grants.push(grant);
    return new Contender({
      number,
      random,
      granted,
      cluster: this.#cluster,
      recorder: this.#recorder,
    });
  }

  #openManyWatches(): void {
    for (let count = 0; count < MANY_WATCHES; count++) {
      this.#clients[0]!.watches.add({
        ...etcdserverpb.createWatchCreateRequest(),
        key: latin1ToBytes(`${defaultWorkloadPrefix}${count % 10}`),
        rangeEnd: latin1ToBytes(`${defaultWorkloadPrefix}${count % 10}~${count}`),
      });
    }
  }

  #guest(random: SeededRandom): SimulatedClient {
    return this.#client(GUEST_CLIENT, random, {
      workload: leaseGuestWorkload(GUEST_CLIENT, this.#cluster, random),
      credentials: this.#auth.credentials(GUEST_CLIENT),
      meanThinkMs: 40,
    });
  }

  #reader(number: number, random: SeededRandom): SimulatedClient {
    return this.#client(number, random, {
      workload: readWorkload(random),
      prefer: (members) => laggingMembers(members, this.#network),
      meanThinkMs: 15,
      timeoutsMs: [50, 300, 1000],
    });
  }

  #client(
    number: number,
    random: SeededRandom,
    overrides: Partial<ClientOptions> = {},
  ): SimulatedClient {
    const { clientsCount, profiles, meanThinkMs, leaseTtlSeconds } = this.#plan;
    return new SimulatedClient({
      number,
      random,
      meanThinkMs,
      timeoutsMs: [50, 300, 1000, 3000, 8000],
      cluster: this.#cluster,
      scheduler: this.#scheduler,
      trace: this.#trace,
      recorder: this.#recorder,
      workload: new WorkloadClient({
        profile: profiles[number % profiles.length]!,
        random: new SeededRandom(random.nextUint32()),
        client: number,
        leaseTtlSeconds,
      }),
      // Readers share the users of the other clients.
      credentials: this.#plan.auth === null ? null : this.#auth.credentials(number % clientsCount),
      watchCredentials: this.#plan.auth === null ? null : this.#auth.root,
      mayUse: (member) => this.#usable === null || this.#usable.has(member),
      ...overrides,
    });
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
    if (this.#hasReleases) this.#releases.begin();
    if (plan.auth !== null) {
      this.#auth.begin(plan.clientsCount, plan.auth, new SeededRandom(plan.seed + 1));
      if (plan.hasLeaseGuest === true) this.#auth.addGuest(GUEST_CLIENT);
      // Clients that start before the setup finishes run without auth.
      const untilMs = plan.auth.isOnFromStart ? plan.durationMs / 2 : 0;
      await this.#until(untilMs, () => this.#auth.isIdle);
    }
    for (const client of [...this.#clients, ...this.#contenders]) client.start();
    if (plan.hasManyWatches === true) this.#openManyWatches();
    // The holder has no credentials.
    if (plan.auth === null) this.#leaseHolder.start();
    if (plan.sideRequestsMs !== undefined) this.#sideRequests.start(plan.sideRequestsMs);
    await this.#simulate(plan.durationMs);
    this.#sideRequests.stop();
    this.#faults.end();
    this.#releases.pause();
    if (!this.#isFinished) await this.#requireProgress();
    if (!this.#isFinished) await this.#requireAgreement();
    if (!this.#isFinished) await this.#reopenAll();
    return this.#judge();
  }

  /** Whether members run different releases at any point in the run. */
  get #hasReleases(): boolean {
    const { faults, releases } = this.#plan;
    return releases.length > 1 || faults.some(({ kind }) => kind === "version");
  }

  // Phases -----------------------------------------------------------------------------------

  /**
   * Heals a random majority of the members and checks that this majority makes progress. The other
   * members are not healed.
   */
  async #requireProgress(): Promise<void> {
    const { settings, maxClockRate, faults } = this.#plan;
    const random = new SeededRandom(this.#plan.seed + 77);
    const present = this.#cluster.members.filter(({ isRemoved }) => !isRemoved);
    // If the membership may change, it is unknown which members form a majority, so heal them all.
    const isWholeHealed =
      faults.some(
        ({ kind }) => kind === "membership" || kind === "absentVoter" || costsMembers(kind),
      ) || random.chance(1, 3);
    const shuffled = [...present].sort((a, b) => (a.name < b.name ? -1 : 1));
    for (let i = shuffled.length - 1; i > 0; i--) {
      const j = random.below(i + 1);
      [shuffled[i], shuffled[j]] = [shuffled[j]!, shuffled[i]!];
    }
    const majority = isWholeHealed
      ? present
      : shuffled.slice(0, Math.floor(present.length / 2) + 1);
    this.#usable = new Set(majority);
    this.#network.settings = calmNetwork;
    this.#network.snapshotCutPermille = 0;
    for (const member of present) {
      if (!majority.includes(member)) {
        member.isHeldDown = true;
        if (!settings.preVote) this.#completePartition(member, majority);
        continue;
      }
      this.#heal(member);
      for (const other of majority) this.#network.heal(member.name, other.name);
    }
    this.#note(`healed: ${majority.map(({ name }) => name).join(" ")}`);
    const limitMs = (12 * settings.electionTimeoutMs + PROGRESS_SLACK_MS) * maxClockRate;
    const startedMs = this.#scheduler.nowMs;
    const state = { isDone: false };
    this.#probe(random, 0, state);
    await this.#simulate(startedMs + limitMs, () => state.isDone);
    if (!state.isDone && !this.#isFinished) {
      this.#violate(`P12: no write succeeded within ${limitMs} ms of the last fault`);
    }
  }

  /**
   * Cuts the links on which `member` can send but not receive. Without pre-vote, each of its campaigns
   * resets the other members' election timers, so Raft does not guarantee progress.
   */
  #completePartition(member: SimulatedMember, majority: readonly SimulatedMember[]): void {
    for (const { name } of majority)
      if (this.#network.isCut(name, member.name)) this.#network.cut(member.name, name);
  }

  #heal(member: SimulatedMember): void {
    member.isHeldDown = false;
    member.disk.settings = calmDisk;
    if (member.eventCostMs > 0) this.#cluster.slow(member, 0);
    this.#cluster.resume(member);
    this.#cluster.start(member);
  }

  /**
   * If the leader is not among the healed members, only some of them may reach it. The others cannot
   * serve a write, and a series of attempts at those would use up the time limit by chance.
   */
  #probedMembers(): SimulatedMember[] {
    const cluster = this.#cluster;
    const leader = cluster.leader();
    const healed = cluster.serving().filter((member) => this.#usable!.has(member));
    const connected = healed.filter((member) => leader === null || !cluster.isCut(member, leader));
    return connected.length > 0 ? connected : healed;
  }

  #probe(random: SeededRandom, attempt: number, state: { isDone: boolean }): void {
    if (state.isDone || this.#isFinished) return;
    const again = (delayMs: number): void => {
      this.#scheduler.after(delayMs, () => this.#probe(random, attempt + 1, state));
    };
    const members = this.#probedMembers();
    const member = members.length === 0 ? null : random.pick(members);
    const connection = member === null ? null : this.#cluster.connect(member);
    if (member === null || connection === null) {
      again(20);
      return;
    }
    const { credentials } = this.#administrator;
    if (credentials?.needsLogin === true) {
      credentials.login(connection, () => again(20));
      return;
    }
    const nowMs = (): number => this.#scheduler.nowMs;
    const request = {
      ...etcdserverpb.createPutRequest(),
      key: new TextEncoder().encode("probe"),
      value: new TextEncoder().encode(`${PROBE_CLIENT}.${attempt}`),
    };
    const operation = this.#recorder.call(
      { method: "Put", request },
      { client: PROBE_CLIENT, member: member.name, nowMs: nowMs() },
    );
    const any = operation as unknown as Parameters<HistoryRecorder["failed"]>[0];
    let isOpen = true;
    const end = (how: () => void, delayMs: number | null): void => {
      if (!isOpen) return;
      isOpen = false;
      timer.cancel();
      how();
      if (delayMs !== null) again(delayMs);
    };
    const timer = this.#scheduler.after(PROBE_TIMEOUT_MS, () => {
      end(() => this.#recorder.unknown(any, "probe timed out", nowMs()), 0);
      cancel();
    });
    const cancel = connection.unary(
      "/etcdserverpb.KV/Put",
      etcdserverpb.encodePutRequest(request),
      { timeoutMs: null, ...(credentials === null ? {} : { metadata: credentials.metadata }) },
      {
        responded: (message) =>
          end(() => {
            this.#recorder.done(operation, etcdserverpb.decodePutResponse(message), nowMs());
            state.isDone = true;
            this.#note("the probe's write succeeded");
          }, null),
        // A write that exceeds the quota will never succeed, so its rejection also counts as
        // progress.
        failed: (error) =>
          end(() => {
            credentials?.rejected(error.message);
            this.#recorder.failed(any, error, nowMs());
            if (error.message.includes("database space exceeded")) state.isDone = true;
          }, 20),
        lost: (reason) => end(() => this.#recorder.unknown(any, reason, nowMs()), 20),
      },
    );
  }

  /**
   * Heals all faults. Then waits until all requests have finished, all members have applied the
   * same entries, and all watches have received their events.
   */
  async #requireAgreement(): Promise<void> {
    this.#usable = null;
    this.#network.healAll();
    for (const member of this.#cluster.members) if (!member.isRemoved) this.#heal(member);
    this.#note("everything is healed");
    // Keep the clients running, so that replacement members catch up under load.
    const deadlineMs = this.#scheduler.nowMs + REPLACEMENT_MS;
    await this.#until(deadlineMs, () => this.#replacements.isIdle);
    for (const client of [...this.#clients, ...this.#contenders]) client.stop();
    this.#leaseHolder.stop();
    if (this.#hasReleases) this.#releases.finish();
    const startedMs = this.#scheduler.nowMs;
    const areQuiet = (): boolean =>
      this.#clients.every(({ isQuiet }) => isQuiet) &&
      this.#replacements.isIdle &&
      this.#auth.isIdle;
    const isSettled = (): boolean => !this.#hasReleases || this.#releases.isSettled;
    await this.#until(
      startedMs + AGREEMENT_MS,
      () => areQuiet() && this.#isAgreed() && isSettled(),
    );
    if (this.#isFinished) return;
    if (!isSettled()) {
      this.#violate(`the cluster has no version of all: ${this.#releases.stateText}`);
      return;
    }
    if (!this.#isAgreed()) {
      this.#violate(`P12: no agreement within ${AGREEMENT_MS} ms: ${this.#stateText()}`);
      return;
    }
    const revision = this.#present()[0]!.member!.store.revision;
    await this.#simulate(this.#scheduler.nowMs + DELIVERY_MS);
    if (this.#isFinished) return;
    await this.#until(this.#scheduler.nowMs + AGREEMENT_MS, () => this.#isAgreed());
    this.#deliveredThrough = revision;
    // Replace any member that cannot read its whole store, then compare again.
    while (!this.#isFinished && !this.#compareStores()) {
      const untilMs = this.#scheduler.nowMs + AGREEMENT_MS;
      await this.#simulate(this.#scheduler.nowMs + 2 * SUPERVISION_MS);
      await this.#until(untilMs, () => this.#replacements.isIdle && this.#isAgreed());
      if (!this.#isAgreed()) this.#violate(`P12: no agreement after damage: ${this.#stateText()}`);
    }
  }

  /** Hashes every store. Returns false if a store is corrupt. */
  #compareStores(): boolean {
    const expected = new Map<string, { readonly revision: number; readonly hash: number }>();
    for (const one of this.#present()) {
      const { store } = one.member!;
      this.#authStates?.compare(one.name, store);
      this.#states.compare(one.name, store);
      try {
        // Pass revision 0, because specifying the compaction revision explicitly yields a hash that
        // changes after a restart.
        const { hash, compactRevision, hashRevision } = finish(store.hashKv(0));
        this.#recorder.hash({ member: one.name, revision: hashRevision, compactRevision, hash });
        expected.set(one.name, { revision: store.revision, hash });
      } catch (error) {
        this.#cluster.reportCorruption(one, error);
        return false;
      }
    }
    this.#expected = expected;
    return true;
  }
  #deliveredThrough: number | null = null;

  /** Stops every member gracefully, restarts it, and checks that its store is unchanged. */
  async #reopenAll(): Promise<void> {
    const members = this.#present();
    this.#isReopening = true;
    this.#replacements.end();
    const startedMs = this.#scheduler.nowMs;
    for (const member of members) this.#cluster.stop(member);
    const areDown = (): boolean => members.every(({ isUp }) => !isUp);
    await this.#until(startedMs + 20_000, areDown);
    if (this.#isFinished) return;
    if (!areDown()) {
      this.#violate(`${members.filter(({ isUp }) => isUp).length} members did not stop`);
      return;
    }
    this.#rotSome(members);
    const reopened = new Set<SimulatedMember>();
    this.#onReopened = (member) => reopened.add(member);
    for (const member of members) this.#cluster.start(member);
    // A member with a corrupt disk may fail to reopen, with an error that names the location of the
    // corruption. That error is validated when the member fails. A removed member with a slow clock
    // may still have been waiting to exit when it was stopped, and is not started again.
    const isSettled = (): boolean =>
      members.every((one) => reopened.has(one) || one.disk.damage.hasShown || one.isRemoved);
    await this.#until(this.#scheduler.nowMs + 20_000, isSettled);
    if (!this.#isFinished && !isSettled()) this.#violate("a member did not reopen");
  }

  /**
   * Corrupts the disks of random members to test that those members halt safely. Any number of
   * members may be affected, and none is replaced.
   */
  #rotSome(members: readonly SimulatedMember[]): void {
    const random = new SeededRandom(this.#plan.seed + 0x407);
    if (random.chance(1, 2)) return;
    for (const member of members) {
      const what = random.chance(1, 2) ? rot(member, random) : null;
      if (what !== null) this.#note(`${member.name}'s disk: ${what}`);
    }
  }

  #isReopening = false;
  #onReopened: (member: SimulatedMember) => void = () => {};

  #present(): SimulatedMember[] {
    return this.#cluster.members.filter(({ isRemoved }) => !isRemoved);
  }

  #isAgreed(): boolean {
    let index = -1;
    for (const { member, life } of this.#present()) {
      if (member === null || life?.isServing !== true) return false;
      const { appliedIndex } = member.store;
      if (index === -1) index = appliedIndex;
      if (appliedIndex !== index || appliedIndex !== life.node!.core.log.committed) return false;
    }
    return index !== -1 && this.#cluster.leader() !== null;
  }

  #stateText(): string {
    return this.#present()
      .map(({ name, member, life }) =>
        member === null
          ? `${name} down`
          : `${name} ${life!.node!.role} term ${life!.node!.core.term} applied ${member.store.appliedIndex} of ${life!.node!.core.log.committed}${life!.isServing ? "" : ", not serving"}`,
      )
      .join("; ");
  }

  // Machinery --------------------------------------------------------------------------------

  async #until(untilMs: number, test: () => boolean): Promise<void> {
    while (this.#scheduler.nowMs < untilMs && !this.#isFinished && !test()) {
      await this.#simulate(Math.min(untilMs, this.#scheduler.nowMs + 25));
    }
  }

  #simulate(untilMs: number, isDone: () => boolean = () => false): Promise<void> {
    return this.#scheduler.run(untilMs, {
      shouldStop: () => this.#isFinished || isDone(),
      afterEach: () => this.#checkStep(),
    });
  }

  #checkStep(): void {
    try {
      for (const { life } of this.#cluster.members) {
        if (life?.node != null && life.process.isAlive) this.#invariants.check(life.node);
      }
    } catch (error) {
      this.#violate(String(error));
    }
    const earlyDeadline = this.#leaseDeadlines.check();
    if (earlyDeadline !== null) this.#violate(earlyDeadline);
    if (this.#cluster.violations.length > 0 || this.#violations.length > 0) this.#isFinished = true;
  }

  #opened(member: SimulatedMember): void {
    const { store } = member.member!;
    try {
      this.#invariants.reopened(member.life!.node!);
      checkStoreAgainstLog(member.life!.node!, store);
    } catch (error) {
      this.#violate(String(error));
    }
    this.#changes.opened(member);
    this.#writes.follow(member.member!, member.life!.node!);
    this.#applied.follow(member.name, store);
    this.#states.follow(member.name, store);
    this.#compactions?.follow(member.name, store);
    this.#versions.follow(member, store);
    this.#authStates?.follow(member.name, store);
    const expected = this.#expected?.get(member.name);
    // If a member hit corruption during shutdown, some of its data was not flushed.
    if (!this.#isReopening || expected === undefined || member.disk.damage.hasShown) return;
    const { hash } = finish(store.hashKv(expected.revision));
    if (store.revision < expected.revision || hash !== expected.hash) {
      this.#violate(`P9: ${member.name} reopened another store than it had closed`);
    }
    this.#onReopened(member);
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
      this.#versions.checkServing();
      if (this.#isReopening) return;
      for (const member of this.#cluster.members) {
        if (!member.isUp && !member.isRemoved && !member.isHeldDown) this.#cluster.start(member);
      }
    });
  }

  #violate(text: string): void {
    this.#violations.push(text);
    this.#isFinished = true;
  }

  #note(line: string): void {
    this.#trace.note(this.#scheduler.nowMs, line);
  }

  #judge(): RunResult {
    const plan = this.#plan;
    const violations = [...this.#cluster.violations, ...this.#violations];
    const history = this.#recorder.finish(this.#scheduler.nowMs);
    const log = this.#applied.committed();
    if (log !== null) {
      this.#recorder.committed(log);
      violations.push(...checkLockGrants(this.#grants, log));
    }
    const report = checkHistory(history, {
      fastestServerClock: plan.maxClockRate,
      toleranceMs: 1,
      ...(this.#deliveredThrough === null ? {} : { deliveredThrough: this.#deliveredThrough }),
    });
    if (report.violations.length > 0) {
      violations.push(...violationsText(report.violations).split("\n"));
    }
    if (this.#authStates !== null) {
      const userOf = (client: number): string | null => {
        if (client === PROBE_CLIENT || client === COMPACTION_CLIENT) return null;
        return AuthOperator.userOf(client === GUEST_CLIENT ? client : client % plan.clientsCount);
      };
      violations.push(...checkClientPermissions(history.operations, this.#authStates, userOf));
    }
    const outcomes = { done: 0, rejected: 0, unknown: 0 };
    for (const { outcome } of history.operations) {
      if (outcome !== "open") outcomes[outcome]++;
    }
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
        ...outcomes,
        watches: history.watches.length,
        renewals: this.#leaseDeadlines.acknowledgedCount,
        revisions: log?.toRevision ?? 0,
        elections: this.#invariants.elections,
        sideRequests: this.#sideRequests.succeededCount,
        lockGrants: this.#grants.length,
        automaticCompactions: this.#compactions?.count ?? 0,
        resubmitted: this.#writes.resubmittedCount,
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
        versionChanges: this.#versions.changes,
        ...this.#releases.counts,
        ...this.#authStates?.counts,
      },
    };
  }
}

function drawRate(random: SeededRandom, maxRate: number): number {
  if (maxRate === 1) return 1;
  const rate = 1 + ((maxRate - 1) * random.below(1001)) / 1000;
  return random.chance(1, 2) ? rate : 1 / rate;
}

function finish<Result>(generator: Generator<void, Result>): Result {
  for (;;) {
    const { done, value } = generator.next();
    if (done === true) return value;
  }
}
