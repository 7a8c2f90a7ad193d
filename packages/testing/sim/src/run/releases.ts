/**
 * The operator that performs rolling upgrades and downgrades, following etcd's guides. Members are
 * upgraded in any order. A member is downgraded only after a downgrade has been enabled, and the
 * member has lowered its storage version and stopped gracefully. Occasionally the operator starts a
 * member with a version that is too old, and that member must fail to start.
 */

import type { SeededRandom } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import type { Store } from "@kvorum/store";
import { minorOf } from "../checks/cluster-versions.ts";
import type { SimulatedCluster, SimulatedMember } from "../cluster/cluster.ts";
import type { MemberIncarnation } from "../cluster/member-incarnation.ts";
import type { Scheduler } from "../environment/scheduler.ts";
import type { Trace } from "../environment/trace.ts";
import type { Administrator } from "./administrator.ts";
import type { PlannedFault } from "./planned-fault.ts";

export const NEW_RELEASE = "3.7.1";
export const OLD_RELEASE = "3.6.5";
const OLD_VERSION = "3.6.0";
/** Interval between checks for the next step. */
const POLL_MS = 100;
/**
 * Maximum time to wait for a restarted member to serve clients again. After this time, the operator
 * moves on to the next member.
 */
const WAIT_LIMIT_MS = 2000;
const { ENABLE, CANCEL } = etcdserverpb.DowngradeAction;

/**
 * Randomly chooses the versions that the initial members run, and the times of the `version`
 * faults. The versions are assigned round-robin.
 */
export function planReleases(
  random: SeededRandom,
  durationMs: number,
): { readonly initialReleases: readonly string[]; readonly faults: readonly PlannedFault[] } {
  if (!random.chance(1, 3)) return { initialReleases: [NEW_RELEASE], faults: [] };
  const initialReleases = random.pick([
    [OLD_RELEASE],
    [OLD_RELEASE],
    [NEW_RELEASE],
    [OLD_RELEASE, NEW_RELEASE],
  ]);
  const faults = Array.from({ length: 1 + random.below(4) }, () => ({
    atMs: 300 + random.below(durationMs - 300),
    kind: "version" as const,
    seed: random.nextUint32(),
  }));
  return { initialReleases, faults };
}

export class Releases {
  readonly #cluster: SimulatedCluster;
  readonly #administrator: Administrator;
  readonly #scheduler: Scheduler;
  readonly #trace: Trace;
  readonly counts = { upgraded: 0, downgraded: 0, mistakes: 0 };
  #direction: "up" | "down" | "none" = "none";
  /**
   * Whether the cluster has confirmed that a downgrade is enabled. Cleared when the operator tries
   * to cancel the downgrade.
   */
  #isDowngradeEnabled = false;
  #isCalling = false;
  #isPaused = false;
  /** The member being restarted, and the incarnation that must stop. */
  #current: { readonly member: SimulatedMember; readonly life: MemberIncarnation | null } | null =
    null;
  #currentSinceMs = 0;

  constructor(options: {
    cluster: SimulatedCluster;
    administrator: Administrator;
    scheduler: Scheduler;
    trace: Trace;
  }) {
    this.#cluster = options.cluster;
    this.#administrator = options.administrator;
    this.#scheduler = options.scheduler;
    this.#trace = options.trace;
  }

  /** Injects a fault of kind `version`. */
  strike(random: SeededRandom): void {
    const form = random.below(6);
    if (form <= 1) this.#turn("up");
    else if (form <= 3) this.#turn("down");
    else if (form === 4) this.#cancel();
    else this.#mistake(random);
  }

  begin(): void {
    this.#look();
  }

  /** Pauses the rollout. No new step starts until `finish()` is called. */
  pause(): void {
    this.#isPaused = true;
  }

  /** Resumes and completes the upgrade or downgrade in progress. */
  finish(): void {
    this.#isPaused = false;
    if (this.#direction === "none") this.#turn("up");
  }

  /** Whether all members run the same release and have applied the matching cluster version. */
  get isSettled(): boolean {
    const present = this.#present();
    const release = present[0]?.release;
    if (release === undefined || this.#current !== null) return false;
    return present.every(({ member, life, release: own }) => {
      if (member === null || own !== release) return false;
      if (life!.options.settings.serverVersion !== release) return false;
      const { clusterVersion, downgradeTarget } = member.store.members;
      return clusterVersion === `3.${minorOf(release)}.0` && downgradeTarget === null;
    });
  }

  /** Describes the current state, for diagnosing a run that does not settle. */
  get stateText(): string {
    const members = this.#present().map(({ name, release, member }) => {
      const known = member?.store.members;
      return `${name} runs ${release}, knows ${known?.clusterVersion}, downgrade to ${known?.downgradeTarget}`;
    });
    return [`direction ${this.#direction}`, ...members].join("; ");
  }

  #present(): SimulatedMember[] {
    return this.#cluster.members.filter(({ isRemoved }) => !isRemoved);
  }

  #turn(direction: "up" | "down"): void {
    if (this.#direction === direction) return;
    this.#note(`releases go ${direction}`);
    this.#direction = direction;
  }

  // Steps ------------------------------------------------------------------------------------

  #look(): void {
    this.#scheduler.after(POLL_MS, () => {
      this.#look();
      this.#settleCurrent();
      if (this.#isPaused || this.#isCalling || this.#current !== null) return;
      if (this.#direction === "up") this.#goUp();
      else if (this.#direction === "down") this.#goDown();
    });
  }

  #settleCurrent(): void {
    if (this.#current === null) return;
    const { member, life } = this.#current;
    const isBack = member.life !== life && member.life?.isServing === true;
    const hasWaited = this.#scheduler.nowMs - this.#currentSinceMs > WAIT_LIMIT_MS;
    if (isBack || member.isRemoved || (hasWaited && member.life !== life)) this.#current = null;
  }

  #goUp(): void {
    // Members can be upgraded while a downgrade is enabled, but the cluster version would not
    // increase. A cancel request always appears to succeed, so check the cluster's state instead of
    // the response.
    if (this.#seesDowngrade()) {
      this.#cancel();
      return;
    }
    const member = this.#present().find(({ release }) => release === OLD_RELEASE);
    if (member === undefined) return;
    this.#take(member);
    member.release = NEW_RELEASE;
    this.counts.upgraded++;
    this.#note(`${member.name} gets ${NEW_RELEASE}`);
    this.#cluster.stop(member);
  }

  #goDown(): void {
    const isLowered = ({ member }: SimulatedMember): boolean =>
      member?.store.members.clusterVersion === OLD_VERSION &&
      member.store.members.downgradeTarget === OLD_VERSION;
    const present = this.#present();
    const isDone = present.every(({ release }) => release === OLD_RELEASE);
    if (isDone) {
      // The leader finishes the downgrade automatically.
      this.#isDowngradeEnabled = false;
      return;
    }
    if (!this.#isDowngradeEnabled) {
      this.#enable();
      return;
    }
    if (this.#hasDowngradeEnded()) {
      // A member with the newer release has been added since the downgrade finished.
      this.#isDowngradeEnabled = false;
      this.#direction = "up";
      return;
    }
    const member = present.find((one) => one.release === NEW_RELEASE && isLowered(one));
    if (member === undefined) return;
    this.#take(member);
    this.#cluster.stop(member, () => {
      if (this.#direction !== "down" || !this.#isDowngradeEnabled) return;
      member.release = OLD_RELEASE;
      this.counts.downgraded++;
      this.#note(`${member.name} gets ${OLD_RELEASE}`);
    });
  }

  #take(member: SimulatedMember): void {
    this.#current = { member, life: member.life };
    this.#currentSinceMs = this.#scheduler.nowMs;
  }

  #enable(): void {
    this.#call({ action: ENABLE, version: "3.6" }, (error) => {
      if (this.#direction !== "down") return;
      if (error === null || error.includes("downgrade job in progress")) {
        this.#isDowngradeEnabled = true;
      } else if (error.includes("invalid downgrade target")) {
        // The cluster has not reached the newer version, so there is nothing to downgrade from.
        this.#direction = "up";
      }
    });
  }

  /**
   * Cancels the downgrade. No more members are moved to the older release, even if the request
   * fails.
   */
  #cancel(): void {
    if (this.#direction === "down") this.#direction = "up";
    this.#isDowngradeEnabled = false;
    this.#call({ action: CANCEL, version: "" }, () => {});
  }

  #hasDowngradeEnded(): boolean {
    const known = this.#furthest()?.members;
    return known?.clusterVersion === OLD_VERSION && known.downgradeTarget === null;
  }

  #seesDowngrade(): boolean {
    return (this.#furthest()?.members.downgradeTarget ?? null) !== null;
  }

  #furthest(): Store | null {
    let furthest: Store | null = null;
    for (const { member } of this.#present()) {
      if (member === null) continue;
      if (furthest === null || member.store.appliedIndex > furthest.appliedIndex) {
        furthest = member.store;
      }
    }
    return furthest;
  }

  #call(
    request: { readonly action: number; readonly version: string },
    done: (error: string | null) => void,
  ): void {
    this.#isCalling = true;
    this.#administrator.call(
      "/etcdserverpb.Maintenance/Downgrade",
      etcdserverpb.encodeDowngradeRequest(request),
      (_response, error) => {
        this.#isCalling = false;
        done(error);
      },
    );
  }

  // Mistakes ---------------------------------------------------------------------------------

  /**
   * Restarts a member with a version below the cluster version, without enabling a downgrade. The
   * member must fail to start.
   */
  #mistake(random: SeededRandom): void {
    if (this.#current !== null || this.#direction === "down") return;
    const members = this.#present().filter(({ member }) => {
      const known = member?.store.members;
      return known?.clusterVersion === "3.7.0" && known.downgradeTarget === null;
    });
    if (members.length === 0) return;
    const member = random.pick(members);
    this.#take(member);
    this.#cluster.stop(member, () => {
      if (member.isRemoved) return;
      this.counts.mistakes++;
      this.#note(`${member.name} gets ${OLD_RELEASE} by mistake`);
      member.release = OLD_RELEASE;
      member.rejected = () => {
        member.release = NEW_RELEASE;
      };
    });
  }

  #note(line: string): void {
    this.#trace.note(this.#scheduler.nowMs, line);
  }
}
