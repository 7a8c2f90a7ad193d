/**
 * A member's Raft state and the transitions shared by all roles: reset, role change, send, append
 * and commit. Per-role message handling is in step.ts and the files that it calls. Those files all
 * operate on this object, which is private to the package. docs/spec/raft.md 4, 6.3, 10.6 and 10.7.
 *
 * Invariants (checked by testing/local-invariants.ts after every step of a test cluster):
 * - A leader has lead = self and vote = self.
 * - A candidate has no known leader.
 * - Messages that require durability are in `messagesAfterAppend`. All other messages are in
 *   `messages`.
 */

import { AssertionError, assert } from "@kvorum/base";
import { type NewMember, restoreMembership } from "./confchange/changer.ts";
import { type RaftConfig, type ResolvedConfig, resolveConfig } from "./config.ts";
import { RaftLog } from "./log.ts";
import { createLogger, hex, type RaftLogger } from "./logging.ts";
import {
  createEntry,
  createMessage,
  type Entry,
  EntryType,
  type HardState,
  isGatedType,
  type Message,
  MessageType,
  NONE,
  payloadSizeBytes,
} from "./messages.ts";
import { ReadQueue } from "./read-queue.ts";
import type { Role } from "./roles.ts";
import type { InitialState } from "./storage.ts";
import { renderConfiguration } from "./tracker/configuration.ts";
import { ProgressTracker } from "./tracker/progress-tracker.ts";

/** A read that the local application may serve once it has applied `index`. */
export interface ReadState {
  readonly index: number;
  /** The request's context, unchanged. */
  readonly context: Uint8Array;
}

export class Core {
  readonly id: bigint;
  readonly config: ResolvedConfig;
  /** Starts each line with this member's ID. */
  readonly logger: RaftLogger;
  readonly log: RaftLog;
  readonly tracker: ProgressTracker;

  term = 0;
  vote = NONE;
  role: Role = "follower";
  /** The known leader of the current term, or NONE. Always NONE on a candidate. */
  lead = NONE;
  isLearner = false;

  electionElapsed = 0;
  heartbeatElapsed = 0;
  randomizedElectionTimeout = 0;

  /** Leader only: the target of the leadership transfer in progress. */
  leadTransferee = NONE;
  /** Leader only: upper bound on the index of any unapplied conf change. */
  pendingConfIndex = 0;
  /** Leader only: payload bytes appended and not known to be applied. */
  uncommittedBytes = 0;

  readonly reads = new ReadQueue();
  /** Reads that arrived before the first commit of the term; they survive a change of role. */
  parkedReads: Message[] = [];
  /** Confirmed local reads, consumed by the next Ready. */
  readStates: ReadState[] = [];

  /** Messages that can be sent immediately. */
  messages: Message[] = [];
  /** Responses that may be sent only after everything appended so far is durable. */
  messagesAfterAppend: Message[] = [];

  constructor(config: RaftConfig) {
    const resolved = resolveConfig(config);
    this.config = resolved;
    this.id = resolved.id;
    this.logger = createLogger((level, line) => resolved.logger[level](`${hex(this.id)} ${line}`));
    this.log = new RaftLog({
      storage: resolved.storage,
      maxApplyingBytes: resolved.maxApplyingBytes,
      earlyLimits: resolved.asyncStorageWrites ? resolved : null,
      logger: resolved.logger,
    });
    this.tracker = new ProgressTracker(resolved.id);

    const initial = resolved.storage.initialState();
    const membership = restoreMembership(initial.confState, this.newMember());
    this.tracker.install(membership.configuration, membership.members);
    this.isLearner = this.tracker.self?.isLearner ?? false;
    this.logger.info(`switched to configuration ${renderConfiguration(membership.configuration)}`);
    this.#load(initial);
    this.becomeFollower(this.term, NONE);
    this.config.logger.info(
      `newRaft ${hex(this.id)} [peers: [${membership.configuration.voters.map(hex).join(",")}], ` +
        `term: ${this.term}, commit: ${this.log.committed}, applied: ${this.log.applied}, ` +
        `lastindex: ${this.log.lastIndex()}, lastterm: ${this.log.lastTerm()}]`,
    );
  }

  #load(initial: InitialState): void {
    const { hardState } = initial;
    const { log } = this;
    if (hardState.term !== 0 || hardState.vote !== NONE || hardState.commit !== 0) {
      assert(
        hardState.commit >= log.committed && hardState.commit <= log.lastIndex(),
        `commit ${hardState.commit} of the stored state is out of range ` +
          `[${log.committed}, ${log.lastIndex()}]`,
      );
      log.committed = hardState.commit;
      this.term = hardState.term;
      this.vote = hardState.vote;
    }
    const { applied } = this.config;
    if (applied > 0) log.appliedTo(applied, 0);
  }

  /** Returns the initial progress values for a member that is added now. */
  newMember(): NewMember {
    return {
      lastIndex: this.log.lastIndex(),
      maxInflightMessages: this.config.maxInflightMessages,
      maxInflightBytes: this.config.maxInflightBytes,
    };
  }

  hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.log.committed };
  }

  /** True if this member may become leader by an election. */
  isPromotable(): boolean {
    const { self } = this.tracker;
    return self !== null && !self.isLearner && this.log.unstable.snapshot === null;
  }

  // Roles

  #reset(term: number): void {
    if (this.term !== term) {
      this.term = term;
      this.vote = NONE;
    }
    this.lead = NONE;
    this.electionElapsed = 0;
    this.heartbeatElapsed = 0;
    this.#drawElectionTimeout();
    this.leadTransferee = NONE;
    this.tracker.clearVotes();
    const lastIndex = this.log.lastIndex();
    for (const progress of this.tracker.members) {
      const match = progress.id === this.id ? lastIndex : 0;
      progress.reset({ match, next: lastIndex + 1 });
    }
    this.pendingConfIndex = 0;
    this.uncommittedBytes = 0;
    this.reads.reset();
  }

  #drawElectionTimeout(): void {
    const { electionTicks, draw } = this.config;
    const drawn = draw(electionTicks);
    assert(
      Number.isInteger(drawn) && drawn >= 0 && drawn < electionTicks,
      `draw(${electionTicks}) gave ${drawn}`,
    );
    this.randomizedElectionTimeout = electionTicks + drawn;
  }

  becomeFollower(term: number, lead: bigint): void {
    this.#reset(term);
    this.lead = lead;
    this.role = "follower";
    this.logger.info(`became follower at term ${term}`);
  }

  becomeCandidate(): void {
    assert(this.role !== "leader", "invalid transition: leader to candidate");
    this.#reset(this.term + 1);
    this.vote = this.id;
    this.role = "candidate";
    this.logger.info(`became candidate at term ${this.term}`);
  }

  /** Enters the pre-vote phase without changing the term, the vote or the timers. */
  becomePreCandidate(): void {
    assert(this.role !== "leader", "invalid transition: leader to pre-candidate");
    this.tracker.clearVotes();
    this.lead = NONE;
    this.role = "pre-candidate";
    this.logger.info(`became pre-candidate at term ${this.term}`);
  }

  becomeLeader(): void {
    assert(this.role !== "follower", "invalid transition: follower to leader");
    const { self } = this.tracker;
    assert(self !== null, "invalid transition: a leader outside its configuration");
    this.#reset(this.term);
    this.lead = this.id;
    this.role = "leader";
    self.becomeReplicate();
    self.recentActive = true;
    // The log may hold any number of conf changes from earlier terms, so assume that any existing
    // entry may be a pending conf change.
    this.pendingConfIndex = this.log.lastIndex();
    const isAppended = this.appendEntries([createEntry(EntryType.EntryNormal, null)]);
    assert(isAppended, "the empty entry of a new leader is never rejected");
    this.logger.info(`became leader at term ${this.term}`);
  }

  abortTransfer(reason: string): void {
    const to = hex(this.leadTransferee);
    this.logger.info(`[term ${this.term}] aborted transfer of leadership to ${to}: ${reason}`);
    this.leadTransferee = NONE;
  }

  // Sending

  /**
   * Queues a message and fills in its sender and term. The core takes ownership of the message, so
   * the caller must pass a newly created object.
   */
  send(message: Message): void {
    if (message.from === NONE) message.from = this.id;
    const { type } = message;
    if (
      type === MessageType.MsgVote ||
      type === MessageType.MsgVoteResp ||
      type === MessageType.MsgPreVote ||
      type === MessageType.MsgPreVoteResp
    ) {
      // The caller sets the term, because it may differ from the local term.
      if (message.term === 0) throw new AssertionError("a vote message needs a term");
    } else if (type !== MessageType.MsgProp) {
      // A proposal keeps its term, which is 0 unless it is bound.
      if (message.term !== 0) throw new AssertionError("only vote messages come with a term");
      if (type !== MessageType.MsgReadIndex) message.term = this.term;
    }
    if (isGatedType(type)) {
      this.messagesAfterAppend.push(message);
      return;
    }
    if (message.to === this.id) throw new AssertionError("a member does not send to itself");
    this.messages.push(message);
  }

  // Leader log

  /**
   * Appends entries in the current term. The entries must not be shared, because their term and
   * index are set in place. Returns false and changes nothing if the uncommitted tail would exceed
   * its limit.
   */
  appendEntries(entries: Entry[]): boolean {
    const payloadBytes = payloadSizeBytes(entries);
    if (
      this.uncommittedBytes > 0 &&
      payloadBytes > 0 &&
      this.uncommittedBytes + payloadBytes > this.config.maxUncommittedBytes
    ) {
      this.logger.debug(
        "appending new entries to log would exceed uncommitted entry size limit; dropping proposal",
      );
      return false;
    }
    this.uncommittedBytes += payloadBytes;
    const { log, term } = this;
    let index = log.lastIndex();
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i]!;
      entry.Term = term;
      entry.Index = ++index;
    }
    log.append(entries);
    // The leader counts towards the quorum only once its own write is durable.
    const ack = createMessage(MessageType.MsgAppResp, this.id);
    ack.index = index;
    this.send(ack);
    return true;
  }

  /** Subtracts the payload size of applied entries from `uncommittedBytes`. */
  reduceUncommitted(payloadBytes: number): void {
    this.uncommittedBytes = Math.max(0, this.uncommittedBytes - payloadBytes);
  }

  /**
   * Advances the commit index to the quorum's match index if that entry is from the current term.
   * Entries from earlier terms are committed only indirectly, by a later entry of the current term
   * (section 3.6.2 of the thesis).
   */
  maybeCommit(): boolean {
    const { log } = this;
    const index = this.tracker.committed();
    if (index <= log.committed || !log.matchesTerm({ index, term: this.term })) return false;
    log.commitTo(index);
    return true;
  }

  /** True once an entry of this term is committed, so that `committed` is current. */
  hasCommittedInTerm(): boolean {
    return this.log.matchesTerm({ index: this.log.committed, term: this.term });
  }
}
