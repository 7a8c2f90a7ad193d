/**
 * Replaces a member whose disk is lost or corrupt, as an etcd operator would: remove the member,
 * wipe its disk, add a new member for the same host, and start the new member. A member added as a
 * learner is promoted once it has caught up. The replacement has a new ID and never votes with the
 * old ID. Each step is retried until it succeeds.
 */

import type { SeededRandom } from "@kvorum/base";
import type { SimulatedCluster, SimulatedMember } from "../cluster/cluster.ts";
import type { Scheduler } from "../environment/scheduler.ts";
import type { Administrator } from "./administrator.ts";

const POLL_MS = 100;
/** Delay before a step is retried. */
const WAIT_LIMIT_MS = 700;

interface Replacement {
  readonly member: SimulatedMember;
  readonly isLearner: boolean;
  nextMs: number;
}

export class Replacements {
  readonly #cluster: SimulatedCluster;
  readonly #scheduler: Scheduler;
  readonly #administrator: Administrator;
  readonly #random: SeededRandom;
  readonly #open = new Set<Replacement>();
  #hasEnded = false;
  replacedCount = 0;

  constructor(options: {
    cluster: SimulatedCluster;
    scheduler: Scheduler;
    administrator: Administrator;
    random: SeededRandom;
  }) {
    this.#cluster = options.cluster;
    this.#scheduler = options.scheduler;
    this.#administrator = options.administrator;
    this.#random = options.random;
    this.#administrator.mayRemove = () => this.#unwell().length === 0;
    this.#look();
  }

  /** Whether no replacement is in progress. */
  get isIdle(): boolean {
    return this.#open.size === 0;
  }

  /** Stops replacing corrupt members. */
  end(): void {
    this.#hasEnded = true;
  }

  /**
   * Returns whether the cluster can tolerate losing `member` in addition to the members that are
   * already unhealthy. The remaining voters must be running, form a majority, and agree on the
   * membership. No removal may be in progress.
   */
  canSpare(member: SimulatedMember): boolean {
    const { known, hasOpenRemovals } = this.#administrator;
    if (hasOpenRemovals) return false;
    const voters = known.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
    const unwell = new Set([...this.#unwell(), member].map(({ id }) => id));
    const lost = voters.filter((id) => unwell.has(id));
    // A learner that has lost its disk can still be promoted, because the leader detects the loss
    // too late.
    const learners = known.filter(({ id, isLearner }) => isLearner && unwell.has(id));
    const lostCount = lost.length + learners.length;
    if (lostCount > Math.floor((voters.length + learners.length - 1) / 2)) return false;
    const others = voters.filter((id) => !lost.includes(id));
    return others.every((id) => {
      const running = this.#cluster.members.find((one) => one.id === id)?.member;
      const list = running?.store.members.list ?? [];
      const seen = list.filter(({ isLearner }) => !isLearner).map((one) => one.id);
      return seen.length === voters.length && seen.every((one) => voters.includes(one));
    });
  }

  /** Discards the member's disk and starts replacing the member after `delayMs`. */
  replace(member: SimulatedMember, delayMs: number): void {
    this.#cluster.retire(member);
    this.#open.add({
      member,
      isLearner: this.#random.chance(1, 2),
      nextMs: this.#scheduler.nowMs + delayMs,
    });
  }

  /**
   * Returns the members whose disk is lost or corrupt, whether or not the corruption has been
   * detected.
   */
  #unwell(): SimulatedMember[] {
    const damaged = this.#cluster.members.filter(
      ({ disk, isRemoved }) => !isRemoved && disk.damage.isAny,
    );
    return [...damaged, ...[...this.#open].map(({ member }) => member)];
  }

  #look(): void {
    this.#scheduler.after(POLL_MS, () => {
      this.#look();
      if (this.#hasEnded) return;
      for (const member of this.#cluster.members) {
        if (member.isRemoved || !member.disk.damage.hasShown) continue;
        this.replace(member, this.#random.below(500));
      }
      for (const replacement of this.#open) {
        if (replacement.nextMs <= this.#scheduler.nowMs) this.#advance(replacement);
      }
    });
  }

  #advance(replacement: Replacement): void {
    const { member, isLearner } = replacement;
    const { host, id } = member;
    replacement.nextMs = this.#scheduler.nowMs + WAIT_LIMIT_MS;
    const next = this.#cluster.members.find((one) => one.host === host && !one.isRemoved);
    if (next !== undefined) {
      // Promotion is rejected until the learner has caught up.
      if (this.#administrator.known.some((one) => one.id === next.id && one.isLearner)) {
        this.#administrator.promoteLearners();
        return;
      }
      this.replacedCount++;
      this.#open.delete(replacement);
    } else if (!this.#administrator.hasRemoved(id)) this.#administrator.removeById(id);
    else this.#administrator.addAt(host, { isLearner });
  }
}
