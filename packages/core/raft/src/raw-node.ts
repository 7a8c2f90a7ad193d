/**
 * One member of a Raft group as a pure state machine. It takes messages, ticks and requests, and
 * produces a Ready. The driver owns the clock, I/O, threads and randomness (through the
 * configuration's draw()). docs/spec/raft.md 1, 2.8, 15, 16 and 17.
 *
 * All calls are synchronous and single-threaded. More input may be supplied between ready() and
 * advance(). A violated invariant throws an AssertionError, after which the member must stop.
 */

import { AssertionError, assert } from "@kvorum/base";
import { encodeConfChange } from "./confchange/conf-change.ts";
import type { RaftConfig } from "./config.ts";
import { Core } from "./core.ts";
import { applyConfChange } from "./membership.ts";
import {
  type ConfChange,
  ConfChangeType,
  type ConfState,
  createEntry,
  createMessage,
  type Entry,
  EntryType,
  type HardState,
  isEmptyHardState,
  isLocalThread,
  isLocalType,
  isResponseType,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type Message,
  MessageType,
  NONE,
} from "./messages.ts";
import { proposeEntries } from "./proposals.ts";
import type { Ready } from "./ready.ts";
import type { Role, SoftState } from "./roles.ts";
import { trySend } from "./sending.ts";
import { memberStatus, type Status } from "./status.ts";
import { type StepRejection, step, tick } from "./step.ts";
import { isWellFormed } from "./well-formed.ts";

/** An initial member of a new cluster. */
export interface Peer {
  readonly id: bigint;
  /** Application data, carried in the conf change that adds the member. */
  readonly context: Uint8Array | null;
}

const NO_ENTRIES: readonly Entry[] = [];

export class RawNode {
  /** @internal For checks and tests of this package. */
  readonly core: Core;
  readonly #isAsync: boolean;
  /** The state last reported in a Ready, used to detect changes. */
  #previousSoft: SoftState;
  #previousHard: HardState;
  /**
   * The messages that advance() will step, or null if no Ready is outstanding. Used only in
   * synchronous mode.
   */
  #stepsOnAdvance: Message[] | null = null;

  /**
   * Starts a node, or restarts it from the contents of storage. Throws an AssertionError if the
   * configuration is invalid.
   */
  constructor(config: RaftConfig) {
    this.core = new Core(config);
    this.#isAsync = this.core.config.asyncStorageWrites;
    this.#previousSoft = this.#softState();
    this.#previousHard = this.core.hardState();
  }

  // Cheap state accessors

  get id(): bigint {
    return this.core.id;
  }

  get term(): number {
    return this.core.term;
  }

  get role(): Role {
    return this.core.role;
  }

  /** The known leader of this term, or 0. */
  get lead(): bigint {
    return this.core.lead;
  }

  /** Whether a leader is known and is either this member or another member of the configuration. */
  get canReachLead(): boolean {
    const { lead, tracker } = this.core;
    return lead !== 0n && (lead === this.id || tracker.find(lead) !== null);
  }

  /** Ticks since this member last received a message from its leader, or 0 if it is the leader. */
  get leadSilenceTicks(): number {
    return this.role === "leader" ? 0 : this.core.electionElapsed;
  }

  /**
   * Whether this member is a leader that has applied its own removal and no longer accepts
   * proposals.
   */
  get isRemovedLeader(): boolean {
    return this.role === "leader" && this.core.tracker.self === null;
  }

  /**
   * Whether this member is a leader that may have an unapplied conf change. If so, any further conf
   * change is replaced with an empty entry.
   */
  get hasPendingChange(): boolean {
    return this.role === "leader" && this.core.pendingConfIndex > this.core.log.applied;
  }

  /** The target of the leadership transfer in progress, or 0. */
  get leadTransferee(): bigint {
    return this.core.leadTransferee;
  }

  get isOnlyVoter(): boolean {
    const { voters } = this.core.tracker.configuration;
    return voters.length === 1 && voters[0] === this.id;
  }

  get isLearner(): boolean {
    return this.core.isLearner;
  }

  get committedIndex(): number {
    return this.core.log.committed;
  }

  get appliedIndex(): number {
    return this.core.log.applied;
  }

  get lastIndex(): number {
    return this.core.log.lastIndex();
  }

  get lastTerm(): number {
    return this.core.log.lastTerm();
  }

  /** Index of the last entry known to be in local storage. */
  get storedIndex(): number {
    return this.core.log.unstable.offset - 1;
  }

  /** Whether a voter has granted or rejected this member's current campaign. */
  hasVoteResponse(id: bigint): boolean {
    return this.core.tracker.recordedVote(id) !== null;
  }

  /** Returns a copy of the full state, for diagnostics and metrics. */
  status(): Status {
    return memberStatus(this.core);
  }

  // Inputs

  /**
   * Processes a message from another member or from a local thread. The caller must not modify the
   * message afterwards, because its entries may be retained.
   *
   * The transport must reject types that match isLocalType(), messages addressed to another id, and
   * messages from removed members. This method trusts any message whose sender is a local thread
   * address.
   */
  step(message: Message): StepRejection | null {
    const { type, from } = message;
    if (!isLocalThread(from)) {
      if (isLocalType(type)) return "local-message";
      if (isResponseType(type) && this.core.tracker.find(from) === null) return "peer-not-found";
    }
    if (!isWellFormed(message)) return "malformed";
    return step(this.core, message);
  }

  /** Advances the logical clock by one tick. */
  tick(): void {
    tick(this.core);
  }

  /** Starts an election immediately, if this member may campaign. */
  campaign(): void {
    step(this.core, this.#localMessage(MessageType.MsgHup));
  }

  /**
   * Proposes entries atomically. The byte arrays are retained. Returns null if the entries were
   * appended or forwarded to the leader; they may still be lost in a leader change. Returns
   * "dropped" if they are definitely not in any log.
   * @param isBound - whether a forwarded proposal carries the current term, so that only this term's
   *   leader accepts it. Go's Raft library does not expect that.
   */
  propose(datas: readonly Uint8Array[], isBound = false): StepRejection | null {
    assert(datas.length > 0, "a proposal without entries");
    const entries: Entry[] = [];
    for (let i = 0; i < datas.length; i++) {
      entries.push(createEntry(EntryType.EntryNormal, datas[i]!));
    }
    return this.#proposeOwn(entries, isBound);
  }

  /**
   * Proposes a configuration change. A null result does not guarantee that the change is in the
   * log, because a change that is not allowed now is replaced by an empty entry.
   */
  proposeConfChange(change: ConfChange): StepRejection | null {
    return this.#proposeOwn([encodeConfChange(change)]);
  }

  #proposeOwn(entries: Entry[], isBound = false): StepRejection | null {
    // The leader need not copy the entries, because nothing else references them.
    if (this.core.role === "leader") return proposeEntries(this.core, entries) ? null : "dropped";
    const message = this.#localMessage(MessageType.MsgProp);
    message.entries = entries;
    if (isBound) message.term = this.core.term;
    return step(this.core, message);
  }

  /**
   * Applies a committed conf change. Call this method for every conf change, in order, before
   * acknowledging the batch that contains the change. To reject a change, set its node id to 0 on
   * all members. Store the returned ConfState in later snapshots. Throws an AssertionError if the
   * configuration does not allow the change.
   */
  applyConfChange(change: ConfChange): ConfState {
    return applyConfChange(this.core, change);
  }

  /**
   * Removes the other voter from the local configuration of a two-voter cluster. Use this method if
   * that voter has never participated, because a normal removal would need its vote. No data is
   * lost, because this member took part in every commit so far.
   *
   * The caller must propose the removal as soon as this member is the leader. The caller must also
   * ensure that the other voter does not remove this member in the same way.
   */
  excludeVoter(voterId: bigint): void {
    const { voters } = this.core.tracker.configuration;
    assert(voters.length === 2, "there are not two voters");
    const isOther = voters.includes(voterId) && voters.includes(this.id) && voterId !== this.id;
    assert(isOther, "it is not the other voter");
    const type = ConfChangeType.ConfChangeRemoveNode;
    applyConfChange(this.core, { id: 0n, type, nodeId: voterId, context: null });
  }

  /**
   * Requests a read index. The result is a ReadState with this context in a later Ready. The
   * request may be lost, for example if there is no leader, so the caller should retry after a
   * delay.
   */
  readIndex(context: Uint8Array): void {
    const message = this.#localMessage(MessageType.MsgReadIndex);
    message.entries = [createEntry(EntryType.EntryNormal, context)];
    step(this.core, message);
  }

  /** Requests a leadership transfer to `target`. Proposals are dropped during the transfer. */
  transferLeader(target: bigint): void {
    step(this.core, this.#localMessage(MessageType.MsgTransferLeader, target));
  }

  /**
   * Clears this follower's known leader, so that the follower can vote for other members as if the
   * leader had timed out.
   */
  forgetLeader(): void {
    step(this.core, this.#localMessage(MessageType.MsgForgetLeader));
  }

  /** Reports that a message to member `id` could not be delivered. */
  reportUnreachable(id: bigint): void {
    step(this.core, this.#localMessage(MessageType.MsgUnreachable, id));
  }

  /** Continues sending to member `id` after `LogArchive.entriesFor` returned "pending". */
  resumeReplication(id: bigint): void {
    const { core } = this;
    const progress = core.tracker.members.find((member) => member.id === id);
    if (core.role !== "leader" || progress === undefined) return;
    while (trySend(core, progress, "useless"));
  }

  /**
   * Reports the outcome of sending a snapshot to member `id`. Must be called for every snapshot.
   */
  reportSnapshot(id: bigint, outcome: "finish" | "failure"): void {
    const message = this.#localMessage(MessageType.MsgSnapStatus, id);
    message.reject = outcome === "failure";
    step(this.core, message);
  }

  #localMessage(type: number, from = this.core.id): Message {
    const message = createMessage(type, NONE);
    message.from = from;
    return message;
  }

  /**
   * Bootstraps a new cluster. Every initial member must call it once, on an empty log, with the
   * same peers in the same order. Each peer appears as a committed conf change in the first Ready.
   */
  bootstrap(peers: readonly Peer[]): void {
    const { core } = this;
    assert(peers.length > 0, "a cluster is founded by at least one peer");
    assert(core.log.lastIndex() === 0, "only an empty log can be bootstrapped");
    this.#previousHard = { term: 0, vote: NONE, commit: 0 };
    core.becomeFollower(1, NONE);
    const changes = peers.map(({ id, context }) => ({ type: 0, nodeId: id, context, id: 0n }));
    const entries = changes.map(encodeConfChange);
    for (const [i, entry] of entries.entries()) {
      entry.Term = 1;
      entry.Index = i + 1;
    }
    core.log.append(entries);
    // Safe to commit, because every initial member writes the same entries.
    core.log.committed = entries.length;
    for (const change of changes) applyConfChange(core, change);
  }

  // Outputs

  /** Whether ready() would return any work. */
  hasReady(): boolean {
    const { core } = this;
    return (
      core.messages.length > 0 ||
      core.messagesAfterAppend.length > 0 ||
      core.log.unstable.hasNextEntries() ||
      core.log.hasNextCommitted() ||
      core.readStates.length > 0 ||
      core.log.unstable.nextSnapshot() !== null ||
      this.#isSoftStateChanged() ||
      (this.#isHardStateChanged() && !isEmptyHardState(core.hardState()))
    );
  }

  /**
   * Returns the pending work. See Ready for the driver's obligations. Without asyncStorageWrites,
   * advance() must be called before ready() is called again.
   */
  ready(): Ready {
    const { core } = this;
    const { log } = core;
    if (this.#stepsOnAdvance !== null) {
      throw new AssertionError("ready() twice without advance() in between");
    }
    const softState = this.#isSoftStateChanged() ? this.#softState() : null;
    const isHardStateChanged = this.#isHardStateChanged();
    const hardState = isHardStateChanged ? core.hardState() : null;
    const isVoteOrTermChanged =
      core.term !== this.#previousHard.term || core.vote !== this.#previousHard.vote;
    const entries = log.unstable.hasNextEntries() ? log.unstable.nextEntries() : NO_ENTRIES;
    const snapshot = log.unstable.nextSnapshot();
    const committedEntries = log.nextCommitted();
    const { readStates, messages, messagesAfterAppend } = core;

    const stored = this.#storageAppendResponse(snapshot);
    const applied = this.#storageApplyResponse(committedEntries);
    let storageAppend: Message | null = null;
    let storageApply: Message | null = null;
    if (this.#isAsync) {
      const isAppendDue =
        entries.length > 0 ||
        isHardStateChanged ||
        snapshot !== null ||
        messagesAfterAppend.length > 0;
      if (isAppendDue) {
        storageAppend = createMessage(MessageType.MsgStorageAppend, LOCAL_APPEND_THREAD);
        storageAppend.from = core.id;
        storageAppend.entries = entries as Entry[];
        storageAppend.snapshot = snapshot;
        if (hardState !== null) {
          storageAppend.term = hardState.term;
          storageAppend.vote = hardState.vote;
          storageAppend.commit = hardState.commit;
        }
        // Put the leader's acknowledgement of its own append first, so that it is processed while
        // the entries are still unstable.
        storageAppend.responses = messagesAfterAppend;
        if (stored !== null) storageAppend.responses.push(stored);
      }
      if (applied !== null) {
        storageApply = createMessage(MessageType.MsgStorageApply, LOCAL_APPLY_THREAD);
        storageApply.from = core.id;
        storageApply.entries = applied.entries;
        storageApply.responses = [applied];
      }
    } else {
      const steps: Message[] = [];
      for (const message of messagesAfterAppend) {
        if (message.to === core.id) steps.push(message);
        else messages.push(message);
      }
      if (stored !== null) steps.push(stored);
      if (applied !== null) steps.push(applied);
      this.#stepsOnAdvance = steps;
    }

    if (softState !== null) this.#previousSoft = softState;
    if (hardState !== null) this.#previousHard = hardState;
    core.readStates = [];
    core.messages = [];
    core.messagesAfterAppend = [];
    log.unstable.acceptInProgress();
    if (committedEntries.length > 0) log.acceptApplying(committedEntries);

    return {
      softState,
      hardState,
      readStates,
      entries,
      snapshot,
      committedEntries,
      messages,
      mustSync: entries.length > 0 || isVoteOrTermChanged,
      storageAppend,
      storageApply,
    };
  }

  /**
   * Signals that the last Ready has been fully processed. Must not be called with
   * asyncStorageWrites.
   */
  advance(): void {
    if (this.#isAsync) throw new AssertionError("advance() does not go with asyncStorageWrites");
    const steps = this.#stepsOnAdvance;
    if (steps === null) return;
    this.#stepsOnAdvance = null;
    // Ignore rejections, because one of these messages may have made the next one stale.
    for (const message of steps) step(this.core, message);
  }

  /**
   * Builds the response that reports all currently unstable state as stored. Returns null if there
   * is nothing to store.
   */
  #storageAppendResponse(snapshot: Message["snapshot"]): Message | null {
    const { log, term, id } = this.core;
    const hasEntries = log.unstable.entries.length > 0;
    if (!hasEntries && snapshot === null) return null;
    const response = createMessage(MessageType.MsgStorageAppendResp, id);
    response.from = LOCAL_APPEND_THREAD;
    // The response becomes stale in a later term, when the same index may be overwritten.
    response.term = term;
    if (hasEntries) {
      response.index = log.lastIndex();
      response.logTerm = log.lastTerm();
    }
    response.snapshot = snapshot;
    return response;
  }

  #storageApplyResponse(committedEntries: readonly Entry[]): Message | null {
    if (committedEntries.length === 0) return null;
    const response = createMessage(MessageType.MsgStorageApplyResp, this.core.id);
    response.from = LOCAL_APPLY_THREAD;
    response.entries = committedEntries as Entry[];
    return response;
  }

  #softState(): SoftState {
    return { lead: this.core.lead, role: this.core.role };
  }

  #isSoftStateChanged(): boolean {
    const previous = this.#previousSoft;
    return this.core.lead !== previous.lead || this.core.role !== previous.role;
  }

  #isHardStateChanged(): boolean {
    const { core } = this;
    const previous = this.#previousHard;
    return (
      core.log.committed !== previous.commit ||
      core.term !== previous.term ||
      core.vote !== previous.vote
    );
  }
}
