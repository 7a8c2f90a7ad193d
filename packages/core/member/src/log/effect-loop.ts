/**
 * Connects Raft, the WAL and the store, executing Raft's effects in the order that Raft requires.
 * docs/spec/raft.md 15.6 and 16.
 *
 * Each iteration passes all new proposals to raft as one message, then executes raft's effects
 * until none remain. Entries are encoded into the WAL's buffer immediately and share one fsync
 * (group commit). Responses that depend on the fsync are stepped after it. Committed entries reach
 * the store through apply-queue.ts, even if only other members have synced them
 * (docs/decisions/0015).
 *
 * The fsync runs in the thread pool, so that a stalled disk does not stop ticks and clients. Only a
 * sole voter, which cannot commit without its disk anyway, syncs a fast disk on this thread
 * (sync-placement.ts).
 *
 * A snapshot from the leader arrives with its store already built (`takeSnapshot`) and is installed
 * in three steps: its record is appended to the log, the log is synced, and, once nothing is left
 * to apply, the store is replaced asynchronously. Appends that raft requests during this time are
 * queued in order.
 *
 * Any storage error, violated invariant or corruption found here is fatal: `fail` is called once,
 * and nothing is executed or acknowledged afterwards.
 */

import { assert, type Clock, type TimerHandle, type Timers } from "@kvorum/base";
import type { raftpb } from "@kvorum/proto";
import {
  holdVoteRequests,
  isEmptySnapshot,
  type MemoryStorage,
  MessageType,
  type RawNode,
  type Ready,
} from "@kvorum/raft";
import type { Wal } from "@kvorum/storage";
import type { EntryTimes } from "../common/entry-times.ts";
import type { RedirectFilter } from "../common/interfaces.ts";
import type { MemberSettings } from "../common/member-options.ts";
import type { ArrivedStore, StoreReplacement } from "../disk/store-replacement.ts";
import { type ApplyEvents, ApplyQueue, type ApplyQueueOptions } from "./apply-queue.ts";
import { CommitHistory } from "./commit-history.ts";
import type { PendingRequests } from "./pending-requests.ts";
import { RaftInbox, type RaftInboxOptions } from "./raft-inbox.ts";
import type { ReadIndexes } from "./read-indexes.ts";
import { rejectedIds, rejectionOf } from "./rejected-proposals.ts";
import { StorageReports } from "./storage-reports.ts";
import { SyncPlacement } from "./sync-placement.ts";
import { addSyncResponse } from "./sync-responses.ts";

export interface EffectLoopEvents
  extends ApplyEvents,
    Pick<RaftInboxOptions, "mayHaveGo" | "isBehind"> {
  /** Called when raft's view of the leader changes. */
  leaderChanged(leaderId: bigint): void;
  /** Sends messages to other members, in order. */
  send(messages: readonly raftpb.Message[]): void;
  /** See `PeerTransport.proposalCapacityOf`. */
  proposalCapacityOf(leaderId: bigint): number;
  /** The leader rejected these forwarded requests because of overload. They had no effect. */
  rejected(requestIds: readonly bigint[]): void;
  /**
   * Whether a membership change from a follower is still valid after earlier changes have been
   * applied.
   */
  mayChange(change: raftpb.ConfChange): boolean;
  /** Called before the record of a snapshot from the leader is appended to the log. */
  snapshotTaken(index: number): void;
  /** Called before the store is replaced. Incremental readers of the store must stop. */
  replacingStore(): void;
  /** Called after the leader's snapshot has replaced all local state. */
  storeReplaced(snapshot: { readonly index: number; readonly term: number }): void;
  /**
   * @param isInline - whether the sync blocked the event loop.
   * @param writeMs - the part of `durationMs` that the write took.
   */
  walSynced(durationMs: number, isInline: boolean, writeMs: number): void;
  /** Reports a fatal error. */
  failed(error: unknown): void;
}

export interface EffectLoopOptions extends Omit<ApplyQueueOptions, "run"> {
  readonly node: RawNode;
  readonly log: MemoryStorage;
  readonly wal: Wal;
  readonly proposals: PendingRequests;
  readonly readIndexes: ReadIndexes;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly replacement: Pick<StoreReplacement, "save" | "install">;
  readonly hardState: raftpb.HardState;
  readonly settings: Pick<MemberSettings, "electionTimeoutMs" | "heartbeatIntervalMs">;
}

/** How often a shutdown checks for the end of a sync, which may be stalled. */
const SETTLE_POLL_MS = 1;

/** The responses and actions that depend on one sync. */
interface Awaiting {
  readonly responses: readonly raftpb.Message[];
  readonly actions: readonly (() => void)[];
}

export class EffectLoop {
  readonly commits: CommitHistory;
  readonly #node: RawNode;
  readonly #log: MemoryStorage;
  readonly #wal: Wal;
  readonly #readIndexes: ReadIndexes;
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #replacement: Pick<StoreReplacement, "save" | "install">;
  readonly #entryTimes: EntryTimes | null;
  /** Set by `attach`, before the first iteration. */
  #events!: EffectLoopEvents;

  readonly #queue: RaftInbox;
  readonly #applying: ApplyQueue;
  readonly #storageReports = new StorageReports();
  readonly #syncPlacement: SyncPlacement;
  #turn: TimerHandle | null = null;
  /** Responses that must wait until the entries in the WAL's buffer are synced to disk. */
  #awaitingSync: raftpb.Message[] = [];
  /** Responses that depend on the sync in progress. */
  #syncing: readonly raftpb.Message[] = [];
  /** Actions to run after the next sync completes. */
  #afterSync: (() => void)[] = [];
  /** The store of the snapshot currently being offered to raft. */
  #arrived: ArrivedStore | null = null;
  /**
   * Appends that are queued while a snapshot replaces the store. Null if the store is not being
   * replaced.
   */
  #heldAppends: raftpb.Message[] | null = null;
  #isSyncing = false;
  #syncStartedMs = 0;
  #isRunning = false;
  #hasStopped = false;
  #lastHardState: raftpb.HardState;
  #leaderId = 0n;
  #committedIndex: number;

  constructor(options: EffectLoopOptions) {
    this.commits = new CommitHistory(this, options.settings);
    this.#node = options.node;
    this.#log = options.log;
    this.#wal = options.wal;
    this.#queue = new RaftInbox({
      ...options,
      mayChange: (change) => this.#events.mayChange(change),
      proposalCapacityOf: (leaderId) => this.#events.proposalCapacityOf(leaderId),
      mayHaveGo: () => this.#events.mayHaveGo(),
      isBehind: () => this.#events.isBehind(),
      reject: (proposal) => this.reject(proposal),
    });
    this.#applying = new ApplyQueue({ ...options, run: (turn) => this.run(turn) });
    this.#readIndexes = options.readIndexes;
    this.#clock = options.clock;
    this.#syncPlacement = new SyncPlacement(options.clock);
    this.#timers = options.timers;
    this.#replacement = options.replacement;
    this.#entryTimes = options.entryTimes ?? null;
    this.#lastHardState = options.hardState;
    this.#committedIndex = options.hardState.commit;
    this.#applying.expect(this.#committedIndex);
  }

  /**
   * Sets the event handlers. Call once, before anything runs. Separate from the constructor because
   * the handlers depend on the loop.
   */
  attach(events: EffectLoopEvents): void {
    this.#events = events;
    this.#applying.attach(events);
  }

  get leaderId(): bigint {
    return this.#leaderId;
  }
  get appliedIndex(): number {
    return this.#applying.appliedIndex;
  }
  /**
   * The last index that was reported to raft as both applied and stored. The entries up to it may
   * leave the in-memory log.
   */
  get settledIndex(): number {
    return Math.min(this.#applying.settledIndex, this.#node.storedIndex);
  }
  /** Number of configuration changes applied since startup. */
  get changesCount(): number {
    return this.#applying.changesCount;
  }
  get committedIndex(): number {
    return this.#committedIndex;
  }
  get term(): number {
    return this.#lastHardState.term;
  }
  /**
   * Whether an entry of the current term is committed. Until then, `committedIndex` may lag other
   * members.
   */
  get hasCommittedInTerm(): boolean {
    return this.#log.term(this.#committedIndex) === this.term;
  }
  get hardState(): raftpb.HardState {
    return this.#lastHardState;
  }
  get hasStopped(): boolean {
    return this.#hasStopped;
  }
  /** Whether any work is still waiting to be proposed, synced or applied. */
  get isBusy(): boolean {
    return (
      this.#isSyncing ||
      // Paused entries are left to the next startup.
      (!this.#applying.isPaused && (this.#heldAppends !== null || !this.#applying.isEmpty)) ||
      this.#awaitingSync.length + this.#afterSync.length > 0 ||
      // Ignore proposals that are waiting for a leader, because a leader may never be elected.
      this.#queue.isReady
    );
  }
  /** The age of the WAL sync in progress, or 0 if there is none. */
  get syncAgeMs(): number {
    return this.#isSyncing ? this.#clock.monotonicMs() - this.#syncStartedMs : 0;
  }
  /** Whether an entry is partially applied. It will finish in a later event-loop iteration. */
  get isInLongEntry(): boolean {
    return this.#applying.isInLongEntry;
  }
  /** Whether this member's vote or vote request is waiting for a sync. */
  get isVoting(): boolean {
    return this.#awaitingSync.some(isVote) || this.#syncing.some(isVote);
  }
  /** IDs of the local conf changes that have not been passed to raft yet. */
  get queuedChangeIds(): readonly bigint[] {
    return this.#queue.queuedChangeIds;
  }
  /** Whether a snapshot is replacing the store. */
  get isReplacingStore(): boolean {
    return this.#heldAppends !== null;
  }

  /** Queues entry data. It is passed to raft with the other proposals of this iteration. */
  propose(idLow: number, data: Uint8Array): void {
    this.#queue.add(idLow, data);
    this.schedule();
  }

  /**
   * Proposes immediately if this member is the leader, and never forwards. Returns true if the
   * entries are now in the local log.
   */
  proposeAsLeader(datas: readonly Uint8Array[]): boolean {
    let isWritten = false;
    this.run(() => {
      isWritten = this.#node.role === "leader" && this.#node.propose(datas) === null;
    });
    return isWritten;
  }

  /**
   * Queues a conf change. Once a leader is known, the change is passed to raft if `isWanted` still
   * returns true.
   */
  proposeConfChange(change: raftpb.ConfChange, isWanted: () => boolean): void {
    this.#queue.addChange(change, isWanted);
    this.schedule();
  }

  /**
   * Calls `synced` once the commit index is durable, so that a restart applies the same entries
   * without contacting a quorum. It is not called if the loop stops first.
   */
  syncCommitIndex(synced: () => void): void {
    if (this.#hasStopped) return;
    this.#wal.saveCommitIndex();
    this.#afterSync.push(synced);
    this.schedule();
  }

  /** Processes messages from other members. See `PeerReceiver.receive`. */
  receive(messages: readonly raftpb.Message[], backlogMs = 0): void {
    this.run(() => {
      for (const message of messages) {
        this.#queue.received(message);
        if (message.type === MessageType.MsgApp) {
          this.#applying.expect(message.commit);
          this.commits.received(message, backlogMs);
        }
        if (message.type === MessageType.MsgProp && this.#queue.hold(message)) continue;
        const rejected = rejectedIds(message);
        if (rejected.length > 0) this.#events.rejected(rejected);
        else if (this.#node.step(message) === "dropped") this.reject(message);
      }
    });
    if (this.#queue.isReady) this.schedule();
  }

  /** Notifies a follower that this leader dropped its forwarded proposal because of overload. */
  reject(proposal: raftpb.Message): void {
    if (this.#hasStopped || this.#node.role !== "leader" || this.#node.isRemovedLeader) return;
    const rejection = rejectionOf(proposal, this.#node);
    if (rejection !== null) this.#events.send([rejection]);
  }

  /** Reports that a message could not be delivered to member `id`. */
  reportUnreachable(id: bigint): void {
    this.#queue.contact.lost(id);
    this.run(() => this.#node.reportUnreachable(id));
  }

  /**
   * Offers raft a snapshot whose store is already built. If raft accepts the snapshot, returns
   * true, and the member takes ownership of the store. Otherwise nothing changes, and the caller
   * still owns the store.
   */
  takeSnapshot(message: raftpb.Message, arrived: ArrivedStore): boolean {
    assert(!this.isReplacingStore, "received a second snapshot while the store is being replaced");
    this.#arrived = arrived;
    this.run(() => this.#node.step(message));
    const isTaken = this.#arrived === null;
    this.#arrived = null;
    return isTaken;
  }

  /** Fails the selected reads, and the selected proposals that raft has not seen, with Redirected. */
  redirect(isSelected: RedirectFilter): void {
    this.#queue.redirect(isSelected);
    this.#readIndexes.redirect(isSelected);
  }

  /**
   * Holds proposals for one read index round. Call after a pause of this process or a partition, when
   * they might not reach the leader.
   */
  confirmLeader(): void {
    const { contact } = this.#queue;
    contact.isUnconfirmed = true;
    const release = (): void => {
      contact.isUnconfirmed = false;
    };
    this.#readIndexes.add(release, this.#clock.monotonicMs(), false);
  }

  /** See `RaftInbox.holdsClientWrites`. */
  holdClientWrites(isHeld: boolean): void {
    this.#queue.holdsClientWrites = isHeld;
  }

  /** See `RaftInbox.requeueLost`. */
  requeueLost(term: number): void {
    this.#queue.requeueLost(term);
    this.retryProposals();
  }

  /** Retries queued proposals, for example because a leadership transfer may have been aborted. */
  retryProposals(): void {
    if (!this.#queue.isEmpty) this.schedule();
  }

  /** Schedules an iteration unless one is already scheduled. */
  schedule(): void {
    if (this.#turn === null && !this.#hasStopped) this.#turn = this.#timers.soon(this.#onTurn);
  }

  /**
   * Calls `change`, which updates raft's state with a tick, message or conf change. Then executes
   * the resulting effects synchronously.
   */
  run(change: () => void): void {
    if (this.#hasStopped) return;
    try {
      change();
      this.#drain();
      this.#applying.endFirstRun();
    } catch (error) {
      this.#fail(error);
    }
  }

  /**
   * Resolves when no work is waiting to be proposed, synced or applied, or when the loop has
   * stopped.
   */
  settle(): Promise<void> {
    return new Promise((resolve) => {
      const look = (): void => {
        if (this.#hasStopped || !this.isBusy) resolve();
        else if (this.#isSyncing) this.#timers.after(SETTLE_POLL_MS, look);
        else this.#timers.soon(look);
      };
      look();
    });
  }

  /** Stops executing effects. Pending requests are failed by their owners. */
  stop(): void {
    this.#hasStopped = true;
    this.#turn?.cancel();
    this.#turn = null;
    this.#applying.stop();
  }

  readonly #onTurn = (): void => {
    this.#turn = null;
    this.run(this.#takeProposals);
  };

  readonly #takeProposals = (): void => {
    this.#queue.propose();
    this.#readIndexes.startRound(this.#node, this.#clock.monotonicMs());
  };

  #drain(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    try {
      do {
        while (this.#node.hasReady()) this.#carryOut(this.#node.ready());
      } while (this.#syncWaiting());
    } finally {
      this.#isRunning = false;
    }
    this.#readIndexes.release(this.appliedIndex);
    if (this.#readIndexes.wantsRound || this.#queue.isReady) this.schedule();
  }

  #carryOut(ready: Ready): void {
    if (ready.softState !== null && ready.softState.lead !== this.#leaderId) {
      this.#leaderId = ready.softState.lead;
      if (this.#leaderId !== 0n) this.#readIndexes.leaderChanged();
      this.#events.leaderChanged(this.#leaderId);
      this.retryProposals();
    }
    for (const state of ready.readStates) this.#readIndexes.confirmed(state);
    const { messages, storageAppend } = holdVoteRequests(ready);
    // Send entries to peers before writing them locally, so that the writes overlap.
    if (messages.length > 0) this.#events.send(messages);
    if (storageAppend !== null) this.#append(storageAppend);
    if (ready.storageApply === null) return;
    // The store's commits wait only for entries that the WAL has received.
    const last = ready.committedEntries.at(-1)!;
    assert(this.#log.term(last.Index) === last.Term, "an entry is applied before it is appended");
    // Start the sync before applying, because peers are waiting for the new entries.
    if (ready.entries.length > 0 && this.#heldAppends === null) this.#syncWaiting();
    this.#applying.add(ready.storageApply);
  }

  #append(message: raftpb.Message): void {
    if (this.#heldAppends !== null) this.#heldAppends.push(message);
    else if (isEmptySnapshot(message.snapshot)) this.#appendToLog(message);
    else this.#takeSnapshot(message, message.snapshot!);
  }

  /**
   * Installs a snapshot. The message's entries and responses are handled after the store is
   * replaced.
   */
  #takeSnapshot(message: raftpb.Message, snapshot: raftpb.Snapshot): void {
    const { metadata } = snapshot;
    assert(metadata?.confState != null, "a snapshot without its metadata reached the log");
    const { index, term, confState } = metadata;
    const arrived = this.#arrived;
    assert(arrived?.index === index, "raft accepted a snapshot whose database is missing");
    this.#arrived = null;
    this.#heldAppends = [];
    this.#replacement.save(snapshot);
    this.#events.snapshotTaken(index);
    const { term: ownTerm, vote, commit } = message;
    this.#wal.saveSnapshot({ index, term, confState }, { term: ownTerm, vote, commit });
    this.#appendToLog({ ...message, entries: [], responses: [] });
    this.#log.applySnapshot(snapshot);
    this.#afterSync.push(() => {
      this.#applying.whenEmpty(() => {
        this.#events.replacingStore();
        this.#replacement.install(snapshot, arrived, () => {
          this.#events.storeReplaced({ index, term });
          this.run(() => {
            this.#applying.continueFrom(index);
            const held = this.#heldAppends;
            assert(held !== null, "a store replacement completed twice");
            this.#heldAppends = null;
            this.#appendToLog(message);
            for (const later of held) this.#append(later);
          });
        });
      });
    });
  }

  /** Appends entries and hard state to the WAL's buffer. The responses wait for the next sync. */
  #appendToLog(message: raftpb.Message): void {
    let hardState: raftpb.HardState | null = null;
    if (message.term !== 0 || message.vote !== 0n || message.commit !== 0) {
      assert(message.term >= this.#lastHardState.term, "the term in the hard state decreased");
      assert(message.commit >= this.#committedIndex, "the commit index decreased");
      hardState = { term: message.term, vote: message.vote, commit: message.commit };
      this.#lastHardState = hardState;
      this.#committedIndex = hardState.commit;
    }
    const { entries } = message;
    if (entries.length > 0) {
      this.#log.append(entries);
      const nowMs = this.#entryTimes === null ? 0 : this.#clock.monotonicMs();
      this.#entryTimes?.appended(entries[0]!.Index, entries.at(-1)!.Index, nowMs);
    }
    this.#wal.append({ entries, hardState });
    for (const response of message.responses) addSyncResponse(this.#awaitingSync, response);
  }

  /**
   * Syncs pending writes, or starts an asynchronous sync. Returns true if any responses were passed
   * to raft.
   */
  #syncWaiting(): boolean {
    if (this.#isSyncing) return false;
    if (!this.#wal.needsSync) {
      if (this.#awaitingSync.length + this.#afterSync.length === 0) return false;
      this.#release(this.#takeAwaiting());
      return true;
    }
    const awaiting = this.#takeAwaiting();
    const synced = this.#entryTimes?.syncing();
    // The first run applies the initial membership before the member serves anything.
    const mayBlock = this.#node.isOnlyVoter || this.#applying.isFirstRun;
    if (mayBlock && this.#syncPlacement.isInline && !this.#wal.isCutDue) {
      this.#wal.sync();
      synced?.(this.#clock.monotonicMs());
      this.#measure(true);
      this.#release(awaiting);
      return true;
    }
    this.#isSyncing = true;
    this.#syncStartedMs = this.#clock.monotonicMs();
    this.#syncing = awaiting.responses;
    this.#wal.syncAsync((error) => {
      this.#isSyncing = false;
      this.#syncing = [];
      if (this.#hasStopped) return;
      if (error !== null) {
        this.#fail(error);
        return;
      }
      synced?.(this.#clock.monotonicMs());
      this.#measure(false);
      this.run(() => this.#release(awaiting));
    });
    return false;
  }

  #takeAwaiting(): Awaiting {
    const awaiting = { responses: this.#awaitingSync, actions: this.#afterSync };
    this.#awaitingSync = [];
    this.#afterSync = [];
    return awaiting;
  }

  #measure(isInline: boolean): void {
    const durationMs = this.#wal.lastSyncMs;
    this.#syncPlacement.measured(durationMs, isInline);
    this.#events.walSynced(durationMs, isInline, this.#wal.lastWriteMs);
  }

  #release({ responses, actions }: Awaiting): void {
    const self = this.#node.id;
    let outgoing: raftpb.Message[] | null = null;
    for (const response of responses) {
      if (response.to === self) {
        if (this.#storageReports.shouldDeliver(response)) this.#node.step(response);
      } else if (outgoing === null) outgoing = [response];
      else outgoing.push(response);
    }
    if (outgoing !== null) this.#events.send(outgoing);
    for (const action of actions) action();
  }

  #fail(error: unknown): void {
    if (this.#hasStopped) return;
    this.stop();
    this.#events.failed(error);
  }
}

function isVote({ type }: raftpb.Message): boolean {
  return (
    type === MessageType.MsgVote ||
    type === MessageType.MsgVoteResp ||
    type === MessageType.MsgPreVoteResp
  );
}
