/** The phases that follow the faults: progress (P12), agreement, and a restart of every member. */

import { SeededRandom } from "@kvorum/base";
import type { SimulatedCluster, SimulatedMember } from "../cluster/cluster.ts";
import { calmDisk } from "../environment/disk.ts";
import { calmNetwork, type Network } from "../environment/network.ts";
import type { Scheduler } from "../environment/scheduler.ts";
import type { Administrator } from "./administrator.ts";
import type { AuthOperator } from "./auth-operator.ts";
import { hasReleases, type Plan } from "./plan.ts";
import { ProgressProbe } from "./progress-probe.ts";
import type { Releases } from "./releases.ts";
import type { Replacements } from "./replacements.ts";
import { rot } from "./rot.ts";
import type { RunChecks } from "./run-checks.ts";
import type { RunClients } from "./run-clients.ts";
import type { RunLoop } from "./run-loop.ts";
import { costsMembers } from "./storm-plan.ts";

/** Interval between checks for members that are down and should be restarted. */
export const SUPERVISION_MS = 150;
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

interface HealingPhasesOptions {
  readonly plan: Plan;
  readonly loop: RunLoop;
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly cluster: SimulatedCluster;
  readonly clients: RunClients;
  readonly checks: RunChecks;
  readonly administrator: Administrator;
  readonly auth: AuthOperator;
  readonly releases: Releases;
  readonly replacements: Replacements;
}

export class HealingPhases {
  readonly #options: HealingPhasesOptions;
  readonly #plan: Plan;
  readonly #loop: RunLoop;
  readonly #network: Network;
  readonly #cluster: SimulatedCluster;
  readonly #clients: RunClients;
  readonly #checks: RunChecks;
  readonly #reopened = new Set<SimulatedMember>();
  /** Whether the last phase has started. It starts and stops the members itself. */
  isReopening = false;

  constructor(options: HealingPhasesOptions) {
    this.#options = options;
    this.#plan = options.plan;
    this.#loop = options.loop;
    this.#network = options.network;
    this.#cluster = options.cluster;
    this.#clients = options.clients;
    this.#checks = options.checks;
  }

  /** Called whenever a member has opened its store. */
  opened(member: SimulatedMember): void {
    if (this.isReopening && this.#checks.compareReopened(member)) this.#reopened.add(member);
  }

  /**
   * Heals a random majority of the members and checks that this majority makes progress. The other
   * members are not healed.
   */
  async requireProgress(): Promise<void> {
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
    const healed = new Set(majority);
    this.#clients.usable = healed;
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
    this.#loop.note(`healed: ${majority.map(({ name }) => name).join(" ")}`);
    const limitMs = (12 * settings.electionTimeoutMs + PROGRESS_SLACK_MS) * maxClockRate;
    const startedMs = this.#loop.nowMs;
    const probe = new ProgressProbe({
      ...this.#options,
      recorder: this.#checks.recorder,
      random,
      healed,
    });
    probe.start();
    await this.#loop.simulate(startedMs + limitMs, () => probe.isDone);
    if (probe.isDone || this.#loop.isFinished) return;
    if (this.#hasLostRemoval()) {
      this.#loop.note("no quorum remains: a power loss has undone the removal of the second voter");
      this.#loop.isFinished = true;
    } else this.#loop.violate(`P12: no write succeeded within ${limitMs} ms of the last fault`);
  }

  /**
   * Whether one of two voters has left, and the other has lost the commit index of that removal
   * before it could acknowledge it. docs/guarantees.md states this exception to P12.
   */
  #hasLostRemoval(): boolean {
    const [survivor, ...others] = this.#present();
    const voters = survivor?.member?.store.confState?.voters ?? [];
    if (others.length > 0 || voters.length !== 2) return false;
    const { acknowledgedRemovals } = this.#options.administrator;
    return this.#cluster.members.some(
      ({ id, isRemoved }) => isRemoved && voters.includes(id) && !acknowledgedRemovals.has(id),
    );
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
   * Heals all faults. Then waits until all requests have finished, all members have applied the
   * same entries, and all watches have received their events.
   */
  async requireAgreement(): Promise<void> {
    this.#clients.usable = null;
    this.#network.healAll();
    for (const member of this.#cluster.members) if (!member.isRemoved) this.#heal(member);
    this.#loop.note("everything is healed");
    // Keep the clients running, so that replacement members catch up under load.
    const deadlineMs = this.#loop.nowMs + REPLACEMENT_MS;
    await this.#loop.until(deadlineMs, () => this.#options.replacements.isIdle);
    this.#clients.stop();
    if (hasReleases(this.#plan)) this.#options.releases.finish();
    const startedMs = this.#loop.nowMs;
    const areQuiet = (): boolean =>
      this.#clients.areQuiet && this.#options.replacements.isIdle && this.#options.auth.isIdle;
    const isSettled = (): boolean => !hasReleases(this.#plan) || this.#options.releases.isSettled;
    await this.#loop.until(
      startedMs + AGREEMENT_MS,
      () => areQuiet() && this.#isAgreed() && isSettled(),
    );
    if (this.#loop.isFinished) return;
    if (!isSettled()) {
      this.#loop.violate(`the cluster has no version of all: ${this.#options.releases.stateText}`);
      return;
    }
    if (!this.#isAgreed()) {
      this.#loop.violate(`P12: no agreement within ${AGREEMENT_MS} ms: ${this.#stateText()}`);
      return;
    }
    const revision = this.#present()[0]!.member!.store.revision;
    await this.#loop.simulate(this.#loop.nowMs + DELIVERY_MS);
    if (this.#loop.isFinished) return;
    await this.#loop.until(this.#loop.nowMs + AGREEMENT_MS, () => this.#isAgreed());
    this.#checks.deliveredThrough = revision;
    // Replace any member that cannot read its whole store, then compare again.
    while (!this.#loop.isFinished && !this.#checks.compareStores(this.#present())) {
      const untilMs = this.#loop.nowMs + AGREEMENT_MS;
      await this.#loop.simulate(this.#loop.nowMs + 2 * SUPERVISION_MS);
      await this.#loop.until(untilMs, () => this.#options.replacements.isIdle && this.#isAgreed());
      if (!this.#isAgreed())
        this.#loop.violate(`P12: no agreement after damage: ${this.#stateText()}`);
    }
  }

  /** Stops every member gracefully, restarts it, and checks that its store is unchanged. */
  async reopenAll(): Promise<void> {
    const members = this.#present();
    this.isReopening = true;
    this.#options.replacements.end();
    const startedMs = this.#loop.nowMs;
    for (const member of members) this.#cluster.stop(member);
    const areDown = (): boolean => members.every(({ isUp }) => !isUp);
    await this.#loop.until(startedMs + 20_000, areDown);
    if (this.#loop.isFinished) return;
    if (!areDown()) {
      this.#loop.violate(`${members.filter(({ isUp }) => isUp).length} members did not stop`);
      return;
    }
    this.#rotSome(members);
    for (const member of members) this.#cluster.start(member);
    // A member with a corrupt disk may fail to reopen, with an error that names the location of the
    // corruption. That error is validated when the member fails. A removed member with a slow clock
    // may still have been waiting to exit when it was stopped, and is not started again.
    const isSettled = (): boolean =>
      members.every((one) => this.#reopened.has(one) || one.disk.damage.hasShown || one.isRemoved);
    await this.#loop.until(this.#loop.nowMs + 20_000, isSettled);
    if (!this.#loop.isFinished && !isSettled()) this.#loop.violate("a member did not reopen");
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
      if (what !== null) this.#loop.note(`${member.name}'s disk: ${what}`);
    }
  }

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
}
