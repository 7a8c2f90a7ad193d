/**
 * One member: its state on disk, its raft node and the loop between them. What others may ask of it
 * is in interfaces.ts, how it is put together in parts.ts, and what follows from raft's effects in
 * reactions.ts. Here is its life.
 *
 * `open` reads the disk; `start` runs the loop and publishes the member; `stop` ends it in the order
 * written there. A storage error or a broken invariant at any time calls `failed` once: from then on
 * nothing is acknowledged.
 */

import { RequestError } from "@kvorum/proto";
import type { RawNode } from "@kvorum/raft";
import type { Store } from "@kvorum/store";
import type { LoopHolds } from "@kvorum/telemetry";
import { Failure } from "./common/failure.ts";
import type {
  KeyspaceWriting,
  Leading,
  Leases,
  Membership,
  Proposing,
  Reading,
} from "./common/interfaces.ts";
import {
  type Bootstrap,
  DEFAULT_QUOTA_BYTES,
  type MemberDirectories,
  type MemberSettings,
  type MemberWorld,
} from "./common/member-options.ts";
import { prepareData } from "./disk/data-preparation.ts";
import { type Disk, openDisk } from "./disk/disk.ts";
import type { LeaseCheckpoints } from "./leases/lease-checkpoints.ts";
import type { Maintenance } from "./maintenance.ts";
import { createParts, type MemberParts } from "./parts.ts";
import type { AppendStatistics } from "./peers/append-statistics.ts";
import { Reactions } from "./reactions.ts";
import type { LargeReads } from "./reads/large-reads.ts";
import type { SlicedJobs } from "./upkeep/sliced-jobs.ts";

export interface MemberEvents {
  /** The member was removed from the cluster for good and has to end. Called at most once. */
  removed(): void;
  /** The member cannot go on; nothing is acknowledged any more. Called at most once. */
  failed(error: unknown): void;
}

export interface MemberStatus {
  /** 0 while none is known. */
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
  readonly membership: Membership;
  readonly leases: Leases;
  readonly leaseCheckpoints: LeaseCheckpoints;
  readonly maintenance: Maintenance;
  readonly appends: AppendStatistics;
  /** What kept the event loop, and how long. */
  readonly loopHolds: LoopHolds;

  readonly #bootstrap: Bootstrap | null;
  readonly #parts: MemberParts;
  readonly #reactions: Reactions;
  /** Settles with the start. */
  readonly #started: Promise<void>;

  /**
   * Opens or bootstraps the member in its directories. Rejects with a StorageError, or a
   * CorruptionError that names file and offset.
   * @param bootstrap - who it is when there is no data yet; ignored where there is.
   */
  static async open(
    settings: MemberSettings,
    directories: MemberDirectories,
    world: MemberWorld,
    bootstrap: Bootstrap | null,
    events: MemberEvents,
  ): Promise<Member> {
    await prepareData(settings, directories, world);
    const failure = new Failure();
    const disk = openDisk(settings, directories, world, bootstrap, failure.report);
    return new Member({ settings, disk, world, bootstrap, events, failure });
  }

  private constructor(options: {
    readonly settings: MemberSettings;
    readonly disk: Disk;
    readonly world: MemberWorld;
    readonly bootstrap: Bootstrap | null;
    readonly events: MemberEvents;
    readonly failure: Failure;
  }) {
    const { disk, events, failure, world } = options;
    let published = (): void => {};
    let ended: (error: unknown) => void = () => {};
    this.#started = new Promise((resolve, reject) => {
      published = resolve;
      ended = reject;
    });
    // Whoever starts the member hears of it; it may also fail before.
    this.#started.catch(() => {});
    const parts = createParts({
      ...options,
      published,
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
    this.membership = parts.membership;
    this.leases = parts.leases;
    this.leaseCheckpoints = parts.leaseCheckpoints;
    this.maintenance = parts.maintenance;
    this.appends = parts.appends;
    this.loopHolds = parts.loopHolds;
    this.#reactions = new Reactions(parts, world.metrics);
    parts.loop.attach(this.#reactions);
    failure.listen((error) => {
      this.#endAtOnce();
      ended(error);
      events.failed(error);
    });
  }

  /**
   * Starts the loop; resolves when the member has published itself and can serve clients.
   * Rejects with what ended it before that.
   */
  start(): Promise<void> {
    const { departure, duties, leadership, keyspaceExpiry, leaseExpiry, links, loop, upkeep } =
      this.#parts;
    // It has failed then.
    if (!duties.version.admitsStart()) return this.#started;
    const known = this.store.members.list;
    links.connect(known.length > 0 ? known : (this.#bootstrap?.members ?? []));
    if (this.store.members.isRemoved(this.id)) departure.leave(0);
    // What is committed is applied first: raft starts no election over pending conf changes.
    loop.run(() => {});
    leadership.start((nowMs) => this.#reactions.ticked(nowMs));
    duties.start();
    leaseExpiry.start();
    keyspaceExpiry.start();
    upkeep.start();
    return this.#started;
  }

  /**
   * Compares the keys with those of the other members, before `start`; resolves with why this one
   * must not serve, or null.
   */
  checkBeforeServing(): Promise<string | null> {
    return this.#parts.duties.checkBeforeServing();
  }

  /**
   * Ends the member: no new proposals, what is under way gets its answer or `Stopped`, then the
   * loop, the batch of the backend, and the files, in this order. Safe to call after a failure.
   */
  async stop(): Promise<void> {
    const { backlog, failure, files, jobs, leadership, loop, transport, upkeep } = this.#parts;
    this.#stopTimers();
    backlog.end(leadership);
    jobs.close();
    await this.largeReads.close();
    await loop.settle();
    loop.stop();
    this.#parts.notices.flush();
    this.#failWaiting();
    upkeep.stopCommits();
    await transport.stop();
    await files.ended();
    await this.disk.close({ isClean: !failure.hasHappened });
  }

  /** Ends the member by an error from outside, a bug in a handler for example. */
  fail(error: unknown): void {
    this.#parts.failure.report(error);
  }

  /** What it may not acknowledge any more, it fails. */
  #endAtOnce(): void {
    const { jobs, loop, upkeep } = this.#parts;
    loop.stop();
    // It may end in half an entry, which the log has whole.
    this.disk.backend.giveUpBatch();
    this.#stopTimers();
    upkeep.stopCommits();
    jobs.close();
    this.#failWaiting();
  }

  #failWaiting(): void {
    const { membership, readIndexes, waiters } = this.#parts;
    const error = new RequestError("Stopped");
    waiters.failAll(error);
    readIndexes.failAll(error);
    this.largeReads.failAll(error);
    membership.failAll(error);
  }

  #stopTimers(): void {
    const { departure, duties, files, incoming, leadership, leaseExpiry, leases } = this.#parts;
    const { keyspaceExpiry, outgoing, promotions, replacement, upkeep } = this.#parts;
    departure.stop();
    leadership.stop();
    leases.stop();
    promotions.stop();
    duties.stop();
    outgoing.stop();
    incoming.stop();
    replacement.stop();
    files.stop();
    leaseExpiry.stop();
    keyspaceExpiry.stop();
    upkeep.stop();
  }

  // State ------------------------------------------------------------------------------------

  get status(): MemberStatus {
    const { loop, node } = this.#parts;
    const { committedIndex, leaderId, term } = loop;
    return { leaderId, committedIndex, term, isLearner: node.isLearner };
  }

  raftStatus(): ReturnType<RawNode["status"]> {
    return this.#parts.node.status();
  }

  get quotaBackendBytes(): number {
    const configured = this.settings.quotaBackendBytes;
    return configured === 0 ? DEFAULT_QUOTA_BYTES : configured;
  }

  /** Storage is empty before 3.6, and until the cluster has decided. */
  get versions(): { server: string; cluster: string | null; storage: string } {
    return {
      server: this.settings.serverVersion,
      cluster: this.store.members.clusterVersion,
      storage: this.#parts.duties.version.storageVersion ?? "",
    };
  }

  /** An id for a lease that its client did not choose. */
  nextLeaseId(): bigint {
    return this.#parts.ids.nextLeaseId();
  }

  /**
   * Makes a voter of a learner, here or through the leader; resolves with the new list.
   * @param credentials - a token that tells the leader who asks for it, "" for none
   */
  promote(
    id: bigint,
    credentials: () => Promise<string> = () => Promise.resolve(""),
  ): ReturnType<MemberParts["promotions"]["promote"]> {
    return this.#parts.promotions.promote(id, credentials);
  }

  /** Calls back once `target` leads. Returns a function that gives up waiting. */
  transferLeadership(target: bigint, done: () => void): () => void {
    return this.#parts.transfer.start(target, done);
  }

  /** Who should lead when this member stops; null where no other voter is connected. */
  get transferTarget(): bigint | null {
    return this.#parts.links.longestActiveVoter;
  }
}
