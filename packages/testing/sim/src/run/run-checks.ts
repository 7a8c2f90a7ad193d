/** Connects the checkers in ../checks to a run, and reports their violations to its loop. */

import { checkHistory, HistoryRecorder, violationsText } from "@kvorum/testkit";
import { AcknowledgedChanges } from "../checks/acknowledged-changes.ts";
import { followEntries } from "../checks/applied-entries.ts";
import { AppliedLog } from "../checks/applied-log.ts";
import { AuthStates } from "../checks/auth-states.ts";
import { AutomaticCompactions } from "../checks/automatic-compactions.ts";
import { checkClientPermissions } from "../checks/client-permissions.ts";
import { ClusterVersions } from "../checks/cluster-versions.ts";
import { LeaseDeadlines } from "../checks/lease-deadlines.ts";
import { checkLockGrants } from "../checks/lock-grants.ts";
import { checkStoreAgainstLog, RaftInvariants } from "../checks/raft-invariants.ts";
import { ReplicatedStates } from "../checks/replicated-states.ts";
import { SubmittedWrites } from "../checks/submitted-writes.ts";
import type { SimulatedCluster, SimulatedMember } from "../cluster/cluster.ts";
import type { Grant } from "../cluster/contender.ts";
import type { Network } from "../environment/network.ts";
import type { Plan } from "./plan.ts";
import type { RunLoop } from "./run-loop.ts";

interface RunChecksOptions {
  readonly plan: Plan;
  readonly loop: RunLoop;
  readonly cluster: SimulatedCluster;
  readonly network: Network;
}

interface StoreHash {
  readonly revision: number;
  readonly hash: number;
}

export class RunChecks {
  readonly recorder = new HistoryRecorder();
  readonly grants: Grant[] = [];
  readonly changes: AcknowledgedChanges;
  readonly leaseDeadlines: LeaseDeadlines;
  readonly versions: ClusterVersions;
  /** The revision up to which every watch must have its events. Null until the members agree. */
  deliveredThrough: number | null = null;
  readonly #plan: Plan;
  readonly #loop: RunLoop;
  readonly #cluster: SimulatedCluster;
  readonly #invariants = new RaftInvariants();
  readonly #applied: AppliedLog;
  readonly #writes: SubmittedWrites;
  readonly #states: ReplicatedStates;
  /** Null if auth is never enabled. */
  readonly #authStates: AuthStates | null;
  /** Null unless the members compact periodically. */
  readonly #compactions: AutomaticCompactions | null = null;
  /** The result of the last complete `compareStores`, or of a later compaction, by member name. */
  #hashes = new Map<string, StoreHash>();

  constructor({ plan, loop, cluster, network }: RunChecksOptions) {
    this.#plan = plan;
    this.#loop = loop;
    this.#cluster = cluster;
    const violation = (text: string): void => loop.violate(text);
    const nowMs = (): number => loop.nowMs;
    this.changes = new AcknowledgedChanges(violation);
    this.leaseDeadlines = new LeaseDeadlines(cluster);
    this.versions = new ClusterVersions(cluster, violation);
    this.#applied = new AppliedLog(violation);
    this.#writes = new SubmittedWrites(violation);
    this.#states = new ReplicatedStates(violation);
    this.#authStates = plan.auth === null ? null : new AuthStates({ nowMs, violation });
    if (plan.settings.autoCompaction?.mode === "periodic") {
      this.#compactions = new AutomaticCompactions({
        windowMs: plan.settings.autoCompaction.windowMs / plan.maxClockRate,
        recorder: this.recorder,
        nowMs,
        violation,
      });
    }
    network.onSend = (message) => {
      this.#invariants.sent(message);
      this.#writes.sent(message);
    };
    loop.afterEach = () => this.#checkStep();
  }

  #checkStep(): void {
    try {
      for (const { life } of this.#cluster.members) {
        if (life?.node != null && life.process.isAlive) this.#invariants.check(life.node);
      }
    } catch (error) {
      this.#loop.violate(String(error));
    }
    const earlyDeadline = this.leaseDeadlines.check();
    if (earlyDeadline !== null) this.#loop.violate(earlyDeadline);
    if (this.#cluster.violations.length > 0) this.#loop.isFinished = true;
  }

  /** Checks the store of a member that has started, and follows what it applies. */
  opened(member: SimulatedMember): void {
    const { store } = member.member!;
    try {
      this.#invariants.reopened(member.life!.node!);
      checkStoreAgainstLog(member.life!.node!, store);
    } catch (error) {
      this.#loop.violate(String(error));
    }
    this.changes.opened(member);
    this.#writes.follow(member.member!, member.life!.node!);
    this.#applied.follow(member.name, store);
    this.#states.follow(member.name, store);
    this.#compactions?.follow(member.name, store);
    this.versions.follow(member, store);
    this.#authStates?.follow(member.name, store);
    followEntries(store, {
      before: () => {},
      applied: (_entry, { compaction }) => {
        // A compaction changes the hash, and an automatic one can follow `compareStores`.
        if (compaction === null || !this.#hashes.has(member.name)) return;
        const { hash } = finish(store.hashKv(0));
        this.#hashes.set(member.name, { revision: store.revision, hash });
      },
    });
  }

  /** Hashes every store. Returns false if a store is corrupt. */
  compareStores(members: readonly SimulatedMember[]): boolean {
    const hashes = new Map<string, StoreHash>();
    for (const one of members) {
      const { store } = one.member!;
      this.#authStates?.compare(one.name, store);
      this.#states.compare(one.name, store);
      try {
        // Pass revision 0, because specifying the compaction revision explicitly yields a hash that
        // changes after a restart.
        const { hash, compactRevision, hashRevision } = finish(store.hashKv(0));
        this.recorder.hash({ member: one.name, revision: hashRevision, compactRevision, hash });
        hashes.set(one.name, { revision: store.revision, hash });
      } catch (error) {
        this.#cluster.reportCorruption(one, error);
        return false;
      }
    }
    this.#hashes = hashes;
    return true;
  }

  /**
   * Checks that a member has reopened the store that was last hashed. Returns false if there is
   * nothing to compare.
   */
  compareReopened(member: SimulatedMember): boolean {
    const { store } = member.member!;
    const expected = this.#hashes.get(member.name);
    // If a member hit corruption during shutdown, some of its data was not flushed.
    if (expected === undefined || member.disk.damage.hasShown) return false;
    const { hash } = finish(store.hashKv(expected.revision));
    if (store.revision < expected.revision || hash !== expected.hash) {
      this.#loop.violate(`P9: ${member.name} reopened another store than it had closed`);
    }
    return true;
  }

  /**
   * Checks the recorded history, and returns all violations of the run.
   * @param userOf - returns a client's user, or null if its permissions are not checked.
   */
  finish(userOf: (client: number) => string | null): {
    readonly violations: readonly string[];
    readonly figures: { readonly [name: string]: number };
  } {
    const violations = [...this.#cluster.violations, ...this.#loop.violations];
    const history = this.recorder.finish(this.#loop.nowMs);
    const log = this.#applied.committed();
    if (log !== null) {
      this.recorder.committed(log);
      violations.push(...checkLockGrants(this.grants, log));
    }
    const report = checkHistory(history, {
      fastestServerClock: this.#plan.maxClockRate,
      toleranceMs: 1,
      ...(this.deliveredThrough === null ? {} : { deliveredThrough: this.deliveredThrough }),
    });
    if (report.violations.length > 0) {
      violations.push(...violationsText(report.violations).split("\n"));
    }
    if (this.#authStates !== null) {
      violations.push(...checkClientPermissions(history.operations, this.#authStates, userOf));
    }
    const outcomes = { done: 0, rejected: 0, unknown: 0 };
    for (const { outcome } of history.operations) {
      if (outcome !== "open") outcomes[outcome]++;
    }
    const figures = {
      ...outcomes,
      watches: history.watches.length,
      renewals: this.leaseDeadlines.acknowledgedCount,
      revisions: log?.toRevision ?? 0,
      elections: this.#invariants.elections,
      lockGrants: this.grants.length,
      automaticCompactions: this.#compactions?.count ?? 0,
      resubmitted: this.#writes.resubmittedCount,
      versionChanges: this.versions.changes,
      ...this.#authStates?.counts,
    };
    return { violations, figures };
  }
}

function finish<Result>(generator: Generator<void, Result>): Result {
  for (;;) {
    const { done, value } = generator.next();
    if (done === true) return value;
  }
}
