/**
 * The loop between Raft, the log on disk and the store: it carries out Raft's effects in the order
 * that Raft requires. docs/spec/raft.md 15.6 and 16.
 *
 * One turn: everything proposed since the last turn goes into raft as one message; raft's effects
 * are carried out until there are none left. Entries are encoded into the WAL's buffer at once and
 * wait there for one fsync, which takes all that waits; the responses that rest on it are stepped
 * after it. Committed entries go to the store through apply-queue.ts.
 *
 * The fsync runs on this thread while the disk is fast, because the trip through the thread pool
 * costs more than the wait; on a slow disk it runs in the pool, so that ticks and clients are
 * served meanwhile (sync-place.ts).
 *
 * A snapshot of the leader comes with its store ready (`takeSnapshot`) and takes three steps: its
 * record goes into the log, the log is synced, and only then, when nothing is left to apply, the store
 * is replaced, which takes its time. What raft wants appended meanwhile waits in order.
 *
 * A storage error, a broken invariant or damage found anywhere here ends the member: `fail` is
 * called once and nothing is done or acknowledged afterwards.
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
import type { ArrivedStore, StoreReplacement } from "../disk/store-replacement.ts";
import { type ApplyEvents, ApplyQueue, type ApplyQueueOptions } from "./apply-queue.ts";
import type { PendingRequests } from "./pending-requests.ts";
import { RaftInbox } from "./raft-inbox.ts";
import type { ReadIndexes } from "./read-indexes.ts";
import { refusalOf, refusedIds } from "./refused-proposals.ts";
import { StorageReports } from "./storage-reports.ts";
import { SyncPlace } from "./sync-place.ts";

export interface EffectLoopEvents extends ApplyEvents {
  /** Raft's view of the leader changed. */
  leaderChanged(leaderId: bigint): void;
  /** Messages for other members, in order. */
  send(messages: readonly raftpb.Message[]): void;
  /** The leader had no room for these requests of this member: they did not happen. */
  refused(requestIds: readonly bigint[]): void;
  /** Whether a follower's change of the membership may still be made after those before it. */
  mayChange(change: raftpb.ConfChange): boolean;
  /** The record of a leader's snapshot is about to go into the log. */
  snapshotTaken(index: number): void;
  /** Before the store is replaced: whoever reads it in slices must end. */
  replacingStore(): void;
  /** The leader's snapshot took the place of everything that was known. */
  storeReplaced(snapshot: { readonly index: number; readonly term: number }): void;
  /** @param isInline - the loop waited for it. */
  walSynced(durationMs: number, isInline: boolean): void;
  /** The member cannot go on. */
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
}

/** What rests on one sync. */
interface Awaiting {
  readonly responses: readonly raftpb.Message[];
  readonly actions: readonly (() => void)[];
}

export class EffectLoop {
  readonly #node: RawNode;
  readonly #log: MemoryStorage;
  readonly #wal: Wal;
  readonly #readIndexes: ReadIndexes;
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #replacement: Pick<StoreReplacement, "save" | "install">;
  readonly #entryTimes: EntryTimes | null;
  /** Set by `attach`, before the first turn. */
  #events!: EffectLoopEvents;

  readonly #queue: RaftInbox;
  readonly #applying: ApplyQueue;
  readonly #storageReports = new StorageReports();
  readonly #syncPlace: SyncPlace;
  #turn: TimerHandle | null = null;
  /** Responses that rest on entries which are in the WAL's buffer but not yet on disk. */
  #awaitingSync: raftpb.Message[] = [];
  /** Those that rest on the sync that is under way. */
  #syncing: readonly raftpb.Message[] = [];
  /** What to do after the next sync has settled. */
  #afterSync: (() => void)[] = [];
  /** What raft is asked to take right now. */
  #arrived: ArrivedStore | null = null;
  /** While a snapshot replaces the store: what raft wants appended after it. */
  #heldAppends: raftpb.Message[] | null = null;
  #isSyncing = false;
  #isRunning = false;
  #hasStopped = false;
  #lastHardState: raftpb.HardState;
  #leaderId = 0n;
  #committedIndex: number;

  constructor(options: EffectLoopOptions) {
    this.#node = options.node;
    this.#log = options.log;
    this.#wal = options.wal;
    this.#queue = new RaftInbox({
      ...options,
      mayChange: (change) => this.#events.mayChange(change),
      refuse: (proposal) => this.refuse(proposal),
    });
    this.#applying = new ApplyQueue({ ...options, run: (turn) => this.run(turn) });
    this.#readIndexes = options.readIndexes;
    this.#clock = options.clock;
    this.#syncPlace = new SyncPlace(options.clock);
    this.#timers = options.timers;
    this.#replacement = options.replacement;
    this.#entryTimes = options.entryTimes ?? null;
    this.#lastHardState = options.hardState;
    this.#committedIndex = options.hardState.commit;
  }

  /** To be called once, before anything runs: those who hear of the effects are built on the loop. */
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
  /** Up to here raft needs nothing of the log for applying. */
  get settledIndex(): number {
    return this.#applying.settledIndex;
  }
  /** Changes of the configuration that were applied since the start. */
  get changesCount(): number {
    return this.#applying.changesCount;
  }
  get committedIndex(): number {
    return this.#committedIndex;
  }
  get term(): number {
    return this.#lastHardState.term;
  }
  /** Before an entry of the own term is committed, others may know of more than `committedIndex`. */
  get hasCommittedInTerm(): boolean {
    return this.#log.term(this.#committedIndex) === this.term;
  }
  get hardState(): raftpb.HardState {
    return this.#lastHardState;
  }
  get hasStopped(): boolean {
    return this.#hasStopped;
  }
  /** Entries written to the WAL's buffer, or being synced, that are not yet durable. */
  get isBusy(): boolean {
    return (
      this.#isSyncing ||
      this.#heldAppends !== null ||
      !this.#applying.isEmpty ||
      this.#awaitingSync.length > 0 ||
      // Without a leader proposals wait for one, which may never come.
      this.#queue.isReady
    );
  }
  /** An entry takes several turns to apply; what it comes to is only a matter of time. */
  get isInLongEntry(): boolean {
    return this.#applying.isInLongEntry;
  }
  /** A vote of this member, or its request for those of others, waits for the disk. */
  get isVoting(): boolean {
    return this.#awaitingSync.some(isVote) || this.#syncing.some(isVote);
  }
  /** A snapshot is replacing the store. */
  get isReplacingStore(): boolean {
    return this.#heldAppends !== null;
  }

  /** Queues entry data; it goes into raft with the rest of this turn. */
  propose(idLow: number, data: Uint8Array): void {
    this.#queue.add(idLow, data);
    this.schedule();
  }

  /**
   * Proposes at once if this member leads; it is never forwarded to another leader. True if the
   * entry is in the own log now.
   */
  proposeAsLeader(datas: readonly Uint8Array[]): boolean {
    let isWritten = false;
    this.run(() => {
      isWritten = this.#node.role === "leader" && this.#node.propose(datas) === null;
    });
    return isWritten;
  }

  /** Queues a conf change; it goes into raft when a leader is known, if it is wanted then. */
  proposeConfChange(change: raftpb.ConfChange, isWanted: () => boolean): void {
    this.#queue.addChange(change, isWanted);
    this.schedule();
  }

  /** Takes messages of other members. */
  receive(messages: readonly raftpb.Message[]): void {
    this.run(() => {
      for (const message of messages) {
        this.#queue.contact.heard(message.from);
        if (message.type === MessageType.MsgProp && this.#queue.hold(message)) continue;
        const refused = refusedIds(message);
        if (refused.length > 0) this.#events.refused(refused);
        else if (this.#node.step(message) === "dropped") this.refuse(message);
      }
    });
    if (this.#queue.isReady) this.schedule();
  }

  /** Tells a follower that this leader has no room for what it forwarded, which is not in the log. */
  refuse(proposal: raftpb.Message): void {
    if (this.#hasStopped || this.#node.role !== "leader" || this.#node.isRemovedLeader) return;
    const refusal = refusalOf(proposal, this.#node);
    if (refusal !== null) this.#events.send([refusal]);
  }

  /** Something could not be delivered to another member. */
  reportUnreachable(id: bigint): void {
    this.#queue.contact.lost(id);
    this.run(() => this.#node.reportUnreachable(id));
  }

  /**
   * Offers raft a snapshot whose store is ready. True if raft takes it: the store then becomes the
   * member's. Otherwise nothing has changed, and the store is still the caller's.
   */
  takeSnapshot(message: raftpb.Message, arrived: ArrivedStore): boolean {
    assert(!this.isReplacingStore, "a second snapshot while the store is being replaced");
    this.#arrived = arrived;
    this.run(() => this.#node.step(message));
    const isTaken = this.#arrived === null;
    this.#arrived = null;
    return isTaken;
  }

  /** Looks whether raft takes what it did not take before: a handover may have been given up. */
  retryProposals(): void {
    if (!this.#queue.isEmpty) this.schedule();
  }

  /** Makes sure a turn comes. */
  schedule(): void {
    if (this.#turn === null && !this.#hasStopped) this.#turn = this.#timers.soon(this.#onTurn);
  }

  /** Runs a change of raft's state (a tick, a message, a conf change) and its effects at once. */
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

  /** Resolves when nothing proposed so far is on its way to the disk any more. */
  settle(): Promise<void> {
    return new Promise((resolve) => {
      const look = (): void => {
        if (this.#hasStopped || !this.isBusy) resolve();
        else this.#timers.soon(look);
      };
      look();
    });
  }

  /** No effect is carried out after this; what waits is failed by its owner. */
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
    // Peers get their entries before the local disk does: the two writes overlap.
    if (messages.length > 0) this.#events.send(messages);
    if (storageAppend !== null) this.#append(storageAppend);
    if (ready.storageApply === null) return;
    // Others wait for the new entries to be durable; no answer to the older ones leaves before that.
    if (ready.entries.length > 0 && this.#heldAppends === null) this.#syncWaiting();
    this.#applying.add(ready.storageApply);
  }

  #append(message: raftpb.Message): void {
    if (this.#heldAppends !== null) this.#heldAppends.push(message);
    else if (isEmptySnapshot(message.snapshot)) this.#appendToLog(message);
    else this.#takeSnapshot(message, message.snapshot!);
  }

  /** Its entries and responses come after the store has been replaced. */
  #takeSnapshot(message: raftpb.Message, snapshot: raftpb.Snapshot): void {
    const { metadata } = snapshot;
    assert(metadata?.confState != null, "a snapshot without its metadata reached the log");
    const { index, term, confState } = metadata;
    const arrived = this.#arrived;
    assert(arrived?.index === index, "raft takes a snapshot whose database is not there");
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

  /** Takes entries and hard state into the WAL's buffer; the responses wait for the disk. */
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
    for (const response of message.responses) this.#awaitingSync.push(response);
  }

  /** Makes what waits durable, or starts to. True if responses were stepped meanwhile. */
  #syncWaiting(): boolean {
    if (this.#isSyncing) return false;
    if (!this.#wal.needsSync) {
      if (this.#awaitingSync.length + this.#afterSync.length === 0) return false;
      this.#release(this.#takeAwaiting());
      return true;
    }
    const awaiting = this.#takeAwaiting();
    const synced = this.#entryTimes?.syncing();
    if (this.#syncPlace.isInline && !this.#wal.isCutDue) {
      this.#wal.sync();
      synced?.(this.#clock.monotonicMs());
      this.#measure(true);
      this.#release(awaiting);
      return true;
    }
    this.#isSyncing = true;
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
    this.#syncPlace.measured(durationMs, isInline);
    this.#events.walSynced(durationMs, isInline);
  }

  #release({ responses, actions }: Awaiting): void {
    const self = this.#node.id;
    let outgoing: raftpb.Message[] | null = null;
    for (const response of responses) {
      if (response.to === self) {
        if (this.#storageReports.isNews(response)) this.#node.step(response);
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
