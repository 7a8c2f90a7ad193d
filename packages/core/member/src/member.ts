/**
 * Manages the lifecycle of a member: its on-disk state, its raft node and the effect loop that
 * connects them. The member's API is in interfaces.ts, its components are constructed in parts.ts,
 * and raft's effects are handled in raft-event-handler.ts.
 *
 * `open` reads the disk, `start` runs the loop and publishes the member, and `stop` shuts the
 * member down. After a storage error or a violated invariant, `failed` is called once and nothing
 * more is acknowledged.
 */

import type { RawNode } from "@kvorum/raft";
import type { Store } from "@kvorum/store";
import type { LoopHolds } from "@kvorum/telemetry";
import type { SlicedJobs } from "./background/sliced-jobs.ts";
import { Failure } from "./common/failure.ts";
import type {
  IsolationView,
  KeyspaceWriting,
  Leading,
  Leases,
  Membership,
  Proposing,
  Reading,
  RedirectFilter,
} from "./common/interfaces.ts";
import {
  type Bootstrap,
  DEFAULT_QUOTA_BYTES,
  type MemberDirectories,
  type MemberEnvironment,
  type MemberSettings,
} from "./common/member-options.ts";
import { clearRollback, rememberCorruption, rememberRollback } from "./disk/corruption-mark.ts";
import { prepareData } from "./disk/data-preparation.ts";
import { type Disk, openDisk } from "./disk/disk.ts";
import type { LeaseCheckpoints } from "./leases/lease-checkpoints.ts";
import type { AppliedLog } from "./log/applied-log.ts";
import type { ReadIndexCounters } from "./log/read-indexes.ts";
import type { Maintenance } from "./maintenance.ts";
import { createParts, type MemberParts } from "./parts.ts";
import type { AppendStatistics } from "./peers/append-statistics.ts";
import { RaftEventHandler } from "./raft-event-handler.ts";
import type { LargeReads } from "./reads/large-reads.ts";

export interface MemberEvents {
  /** The member was permanently removed from the cluster and must stop. Called at most once. */
  removed(): void;
  /** A fatal error occurred, and nothing more is acknowledged. Called at most once. */
  failed(error: unknown): void;
}

export interface MemberStatus {
  /** 0 while no leader is known. */
  readonly leaderId: bigint;
  readonly committedIndex: number;
  readonly term: number;
  readonly isLearner: boolean;
}

export class Member {
  readonly id: bigint;
  readonly clusterId: bigint;
  readonly settings: MemberSettings;
  readonly disk: Disk;
  readonly store: Store;
  readonly jobs: SlicedJobs;
  readonly requestTimeoutMs: number;

  readonly proposals: Proposing;
  readonly keyspace: KeyspaceWriting;
  readonly reads: Reading;
  readonly largeReads: LargeReads;
  readonly leadership: Leading;
  readonly isolation: IsolationView;
  readonly membership: Membership;
  readonly leases: Leases;
  readonly leaseCheckpoints: LeaseCheckpoints;
  readonly maintenance: Maintenance;
  readonly appliedLog: Pick<AppliedLog, "listen" | "retain">;
  readonly appends: AppendStatistics;
  /** Records what blocked the event loop, and for how long. */
  readonly loopHolds: LoopHolds;

  readonly #bootstrap: Bootstrap | null;
  readonly #parts: MemberParts;
  readonly #eventHandler: RaftEventHandler;
  /** Settles when startup completes or fails. */
  readonly #started: Promise<void>;

  /**
   * Opens or bootstraps the member in its directories. Rejects with a StorageError, or a
   * CorruptionError that names the file and offset.
   * @param bootstrap - the member's identity if there is no data yet; otherwise ignored.
   */
  static async open(
    settings: MemberSettings,
    directories: MemberDirectories,
    environment: MemberEnvironment,
    bootstrap: Bootstrap | null,
    events: MemberEvents,
  ): Promise<Member> {
    const { takenOver } = await prepareData(settings, directories, environment);
    const failure = new Failure();
    const disk = await openDisk(
      settings,
      directories,
      environment,
      bootstrap,
      failure.report,
      takenOver,
    );
    return new Member({ settings, disk, environment, bootstrap, events, failure });
  }

  private constructor(options: {
    readonly settings: MemberSettings;
    readonly disk: Disk;
    readonly environment: MemberEnvironment;
    readonly bootstrap: Bootstrap | null;
    readonly events: MemberEvents;
    readonly failure: Failure;
  }) {
    const { disk, events, failure, environment } = options;
    let published = (): void => {};
    let ended: (error: unknown) => void = () => {};
    this.#started = new Promise((resolve, reject) => {
      published = resolve;
      ended = reject;
    });
    // Avoid an unhandled rejection if the member fails before `start` is called. The caller of
    // `start` receives the error.
    this.#started.catch(() => {});
    const parts = createParts({
      ...options,
      published: () => {
        clearRollback(disk.directory, environment);
        if (options.settings.comparesHistories === false) published();
        else this.#parts.historyMonitor.start(published);
      },
      removed: (error) => {
        ended(error);
        events.removed();
      },
    });
    this.#bootstrap = options.bootstrap;
    this.#parts = parts;
    this.id = disk.memberId;
    this.clusterId = disk.clusterId;
    this.settings = options.settings;
    this.disk = disk;
    this.store = disk.store;
    this.jobs = parts.jobs;
    this.requestTimeoutMs = parts.requestTimeoutMs;
    this.proposals = parts.proposer;
    this.keyspace = parts.keyspaceProposals;
    this.reads = parts.reads;
    this.largeReads = parts.largeReads;
    this.leadership = parts.leadership;
    this.isolation = parts.leadership.isolation;
    this.membership = parts.membership;
    this.leases = parts.leases;
    this.leaseCheckpoints = parts.leaseCheckpoints;
    this.maintenance = parts.maintenance;
    this.appliedLog = parts.appliedLog;
    this.appends = parts.appends;
    this.loopHolds = parts.loopHolds;
    this.#eventHandler = new RaftEventHandler(parts, environment.metrics);
    parts.loop.attach(this.#eventHandler);
    failure.listen((error) => {
      this.#halt();
      rememberCorruption(error, disk.directory, environment);
      rememberRollback(error, disk.directory, environment);
      ended(error);
      events.failed(error);
    });
  }

  /**
   * Starts the loop. Resolves when the member has published itself, has compared its history with
   * its peers', and can serve clients. If an error stops the member before then, rejects with that
   * error.
   */
  start(): Promise<void> {
    const {
      selfRemoval,
      duties,
      leadership,
      keyspaceExpiry,
      leaseExpiry,
      links,
      loop,
      background,
    } = this.#parts;
    // If the version check rejects startup, it has already reported the fatal error.
    if (!duties.version.admitsStart()) return this.#started;
    const known = this.store.members.list;
    if (known.length > 0) links.connect(known);
    // After `kvorum member rejoin`, the flags still produce the IDs from before the restore.
    else if (this.#bootstrap?.memberId === this.id) links.connect(this.#bootstrap.members);
    if (this.store.members.isRemoved(this.id)) selfRemoval.leave(0);
    // Apply committed entries first: raft does not campaign while conf changes are unapplied.
    loop.run(() => {});
    leadership.start((nowMs) => this.#eventHandler.ticked(nowMs));
    duties.start();
    this.#parts.compactionHashCheck.start();
    leaseExpiry.start();
    keyspaceExpiry.start();
    background.start();
    return this.#started;
  }

  /**
   * Call before `start`, and before peers are served. Rejects with DivergedHistory if this member
   * has stopped because its keys differed from a quorum's, and they may still differ.
   */
  checkBeforeJoining(): Promise<void> {
    return this.#parts.historyMonitor.checkBeforeJoining();
  }

  /**
   * Shuts down in this order: rejects new proposals, completes in-flight requests or fails them
   * with `Stopped`, stops the loop, flushes the backend's batch, and closes the files. Safe to call
   * after a failure.
   */
  async stop(): Promise<void> {
    const { backlog, leadership, loop, notices, stops } = this.#parts;
    stops.tasks.run();
    backlog.end(leadership);
    await this.largeReads.close();
    await loop.settle();
    loop.stop();
    this.disk.wal.synced.abandon();
    notices.flush();
    stops.afterLoop.run();
    await stops.resources.runAsync();
  }

  /** Fails the selected reads, and the selected proposals that Raft has not seen, with Redirected. */
  redirect(isSelected: RedirectFilter): void {
    this.#parts.loop.redirect(isSelected);
  }

  /** Fails the member with an external error, such as a bug in a handler. */
  fail(error: unknown): void {
    this.#parts.failure.report(error);
  }

  /**
   * Halts after a fatal error and fails all pending requests, because they must no longer be
   * acknowledged.
   */
  #halt(): void {
    const { loop, stops } = this.#parts;
    loop.stop();
    // The batch may hold a partially applied entry; the log has the complete entry.
    this.disk.backend.discardBatch();
    this.disk.wal.synced.abandon();
    stops.tasks.run();
    stops.afterLoop.run();
  }

  // State ------------------------------------------------------------------------------------

  get status(): MemberStatus {
    const { loop, node } = this.#parts;
    const { committedIndex, leaderId, term } = loop;
    return { leaderId, committedIndex, term, isLearner: node.isLearner };
  }

  /** Whether a member runs, or could be restarted with, Go etcd older than 3.7. */
  get mayHaveGoBefore37(): boolean {
    return this.#parts.releases.mayHaveGoBefore37;
  }

  /** See `PeerReleases.allClaimLockKeys`. */
  get peersClaimLockKeys(): boolean {
    return this.#parts.releases.allClaimLockKeys;
  }

  /** See `PeerReleases.votersClaimLockKeys`. */
  get votersClaimLockKeys(): boolean {
    return this.#parts.releases.votersClaimLockKeys;
  }

  get readIndexCounters(): Readonly<ReadIndexCounters> {
    return this.#parts.readIndexes.counters;
  }

  /** The monotonic time at which this member learned of its latest leader. */
  get leaderSinceMs(): number {
    return this.#parts.leadership.leaderSinceMs;
  }

  /** The last entry in the synced log, committed or not. */
  get lastEntry(): { readonly index: number; readonly term: number } {
    return this.disk.wal.synced.lastEntry;
  }

  /** See `EffectLoop.syncAgeMs`. */
  get syncAgeMs(): number {
    return this.#parts.loop.syncAgeMs;
  }

  /** How far each member's wall clock was ahead of the local one at its last probe. */
  get clockOffsetsMs(): readonly number[] {
    return this.#parts.links.clockOffsetsMs;
  }

  /** Whether a WAL sync is so old that this member is unhealthy, even if it still serves clients. */
  get isDiskStalled(): boolean {
    return this.#parts.links.isStalled(this.id);
  }

  /** See `CommitHistory.committedAfterMs`. */
  committedAfterMs(index: number): number {
    const { clock, leadership, loop } = this.#parts;
    if (leadership.isLeader) loop.commits.leading(clock.monotonicMs());
    return loop.commits.committedAfterMs(index);
  }

  /** See `LearnerLag.lagMs`. */
  get learnerLagMs(): number {
    return this.#parts.learnerLag.lagMs(this.#parts.clock.monotonicMs());
  }

  raftStatus(): ReturnType<RawNode["status"]> {
    return this.#parts.node.status();
  }

  get quotaBackendBytes(): number {
    const configured = this.settings.quotaBackendBytes;
    return configured === 0 ? DEFAULT_QUOTA_BYTES : configured;
  }

  /** The storage version is empty before 3.6, and until the cluster version is decided. */
  get versions(): { server: string; cluster: string | null; storage: string } {
    return {
      server: this.settings.serverVersion,
      cluster: this.store.members.clusterVersion,
      storage: this.#parts.duties.version.storageVersion ?? "",
    };
  }

  /** Returns an ID for a lease whose client did not specify one. */
  nextLeaseId(): bigint {
    return this.#parts.ids.nextLeaseId();
  }

  /**
   * Promotes a learner to a voter, locally or through the leader. Resolves with the new member
   * list.
   * @param credentials - provides the token that identifies the caller to the leader, or "" for
   *   none
   */
  promote(
    id: bigint,
    credentials: () => Promise<string> = () => Promise.resolve(""),
  ): ReturnType<MemberParts["promotions"]["promote"]> {
    return this.#parts.promotions.promote(id, credentials);
  }

  /**
   * Starts a transfer and calls `done` once `target` is the leader. Returns a function that cancels
   * the wait.
   */
  transferLeadership(target: bigint, done: () => void): () => void {
    return this.#parts.transfer.start(target, done);
  }

  /** The voter to transfer leadership to on shutdown; null if no other voter is connected. */
  get transferTarget(): bigint | null {
    return this.#parts.links.longestActiveVoter;
  }
}
