/**
 * A single-threaded cluster that the caller drives one step at a time: ticks, proposals,
 * deliveries, storage work and crashes. After each step, the invariants of docs/spec/raft.md 19 are
 * checked, and an AssertionError names any that is violated.
 *
 * Only data written to a member's storage is durable. A crash can occur at any point in handling a
 * Ready, and loses everything else. The network is a list from which the caller picks messages, so
 * they can be lost, duplicated, delayed and reordered.
 *
 * Members restart from their newest snapshot and reapply every later conf change (scheme (a) of
 * docs/spec/raft.md 17.4). This requires the commit index to be durable before a conf change takes
 * effect (17.4b).
 */

import { bytesToLatin1, latin1ToBytes } from "@kvorum/base";
import { applyChange, ConfChangeError } from "../confchange/changer.ts";
import { decodeConfChange, isConfChangeEntry } from "../confchange/conf-change.ts";
import type { RaftConfig } from "../config.ts";
import type { Core } from "../core.ts";
import { MemoryStorage } from "../memory-storage.ts";
import {
  type ConfChange,
  type ConfState,
  type Entry,
  isEmptyHardState,
  isGatedType,
  type Message,
  MessageType,
  type Snapshot,
  snapshotIndex,
} from "../messages.ts";
import { RawNode } from "../raw-node.ts";
import { holdVoteRequests, isVoteRequest, type Ready } from "../ready.ts";
import type { StepRejection } from "../step.ts";
import { toConfState } from "../tracker/configuration.ts";
import { ClusterInvariants } from "./cluster-invariants.ts";
import { DurableStateChecker, LocalInvariants } from "./local-invariants.ts";

export type MemberOptions = Omit<RaftConfig, "id" | "storage" | "applied">;

/** The point in handling a Ready at which a member crashes, in synchronous mode. */
export type CrashPoint = "before-anything" | "after-early-messages" | "after-persisting" | "never";

/**
 * A storage whose `snapshot()` returns the state machine's current state, not an older saved one.
 */
class DurableStorage extends MemoryStorage {
  /** Updates the saved snapshot. Set by the member. */
  refresh: () => void = () => {};

  override snapshot(): Snapshot {
    this.refresh();
    return super.snapshot();
  }

  keptSnapshot(): Snapshot {
    return super.snapshot();
  }
}

export class SimulatedMember {
  readonly id: bigint;
  readonly options: MemberOptions;
  readonly durable = new DurableStorage();
  /** Work queues of the append and apply threads, in asynchronous mode. */
  appendWork: Message[] = [];
  applyWork: Message[] = [];
  isUp = true;
  node: RawNode;
  local: LocalInvariants;
  readonly durableState = new DurableStateChecker();
  /** The state machine's applied index, and the result of its latest conf change. */
  machineIndex = 0;
  confState: ConfState;

  constructor(id: bigint, options: MemberOptions, initialMembers: ConfState | null) {
    this.id = id;
    this.options = options;
    if (initialMembers !== null) {
      // All initial members start from the same snapshot, as if they had run together before.
      this.durable.applySnapshot({
        data: null,
        metadata: { confState: initialMembers, index: 2, term: 1 },
      });
      this.durable.setHardState({ term: 1, vote: 0n, commit: 2 });
    }
    this.node = this.#start();
    this.local = new LocalInvariants(this.node.core);
    this.confState = toConfState(this.node.core.tracker.configuration);
    this.durable.refresh = () => this.#refreshSnapshot();
  }

  get core(): Core {
    return this.node.core;
  }

  get isAsync(): boolean {
    return this.options.asyncStorageWrites ?? false;
  }

  crash(): void {
    this.isUp = false;
    this.appendWork = [];
    this.applyWork = [];
  }

  restart(): void {
    this.node = this.#start();
    this.local = new LocalInvariants(this.node.core);
    this.confState = toConfState(this.node.core.tracker.configuration);
    this.isUp = true;
  }

  #start(): RawNode {
    this.machineIndex = snapshotIndex(this.durable.keptSnapshot());
    const { id, options, durable } = this;
    return new RawNode({ ...options, id, storage: durable, applied: this.machineIndex });
  }

  #refreshSnapshot(): void {
    const { durable, machineIndex, confState } = this;
    if (machineIndex > durable.lastIndex() || machineIndex < durable.firstIndex()) return;
    // An entry that was applied early may not have replaced a conflicting one in storage yet.
    if (
      machineIndex > snapshotIndex(durable.keptSnapshot()) &&
      machineIndex > this.node.storedIndex
    )
      return;
    // A restart treats the snapshot as applied, so its index must be stored as committed.
    const state = durable.hardState();
    if (state.commit < machineIndex) durable.setHardState({ ...state, commit: machineIndex });
    durable.createSnapshot(machineIndex, { confState, data: null });
  }
}

export class Cluster {
  readonly members: SimulatedMember[] = [];
  /** In-flight messages, from which the caller picks those to deliver. */
  network: Message[] = [];
  /** Event counts, used to verify that a run did real work. */
  readonly counts = {
    reads: 0,
    applied: 0,
    snapshots: 0,
    elections: 0,
    crashes: 0,
    confChanges: 0,
  };
  readonly #invariants = new ClusterInvariants();
  readonly #isWhole: boolean;

  /** With scope "single member", only per-member invariants are checked. */
  constructor(scope: "whole" | "single member" = "whole") {
    this.#isWhole = scope === "whole";
  }

  add(
    id: bigint,
    options: MemberOptions,
    initialMembers: ConfState | null = null,
  ): SimulatedMember {
    const member = new SimulatedMember(id, options, initialMembers);
    this.members.push(member);
    return member;
  }

  find(id: bigint): SimulatedMember | null {
    return this.members.find((member) => member.id === id) ?? null;
  }

  leader(): SimulatedMember | null {
    let leader: SimulatedMember | null = null;
    for (const member of this.members) {
      if (!member.isUp || member.node.role !== "leader") continue;
      if (leader === null || member.node.term > leader.node.term) leader = member;
    }
    return leader;
  }

  /** Applies an input to a member, then checks the invariants. */
  input<T>(member: SimulatedMember, give: (node: RawNode) => T): T {
    const wasLeader = member.node.role === "leader";
    const result = give(member.node);
    if (!wasLeader && member.node.role === "leader") this.counts.elections++;
    this.check(member);
    return result;
  }

  check(member: SimulatedMember): void {
    member.local.check();
    if (this.#isWhole) this.#invariants.check(member, this.members);
  }

  checkAll(): void {
    this.#invariants.checkAll(this.members);
  }

  propose(member: SimulatedMember, texts: readonly string[]): StepRejection | null {
    return this.input(member, (node) => node.propose(texts.map(latin1ToBytes)));
  }

  readIndex(member: SimulatedMember, context: string): void {
    this.#invariants.readRequested(context);
    this.input(member, (node) => node.readIndex(latin1ToBytes(context)));
  }

  /** Delivers a message, or drops it if the recipient is down or does not exist. */
  deliver(message: Message): void {
    const member = this.find(message.to);
    if (!member?.isUp) return;
    const { committed } = member.core.log;
    this.input(member, (node) => node.step(message));
    member.local.checkDelivered(message, committed);
  }

  /** Handles one Ready, up to `crashPoint`. */
  handleReady(member: SimulatedMember, crashPoint: CrashPoint = "never"): void {
    const ready = member.node.ready();
    member.local.checkReady(ready);
    this.check(member);
    for (const state of ready.readStates) {
      this.counts.reads++;
      this.#invariants.readConfirmed(state, bytesToLatin1(state.context));
    }
    if (crashPoint === "before-anything") {
      this.crash(member);
    } else if (member.isAsync) {
      const { messages, storageAppend } = holdVoteRequests(ready);
      if (storageAppend !== null) member.appendWork.push(storageAppend);
      if (ready.storageApply !== null) member.applyWork.push(ready.storageApply);
      for (const message of messages) this.#release(member, message);
      if (crashPoint !== "never") this.crash(member);
    } else {
      this.#handleSynchronously(member, ready, crashPoint);
    }
  }

  #handleSynchronously(member: SimulatedMember, ready: Ready, crashPoint: CrashPoint): void {
    for (const message of ready.messages) {
      if (!waitsForDisk(message)) this.#release(member, message);
    }
    if (crashPoint === "after-early-messages") {
      this.crash(member);
      return;
    }
    const { entries, snapshot, hardState } = ready;
    this.#persist(member, { entries, snapshot });
    if (hardState !== null) this.#storeHardState(member, hardState);
    if (crashPoint === "after-persisting") {
      this.crash(member);
      return;
    }
    for (const message of ready.messages) {
      if (waitsForDisk(message)) this.#release(member, message);
    }
    this.#apply(member, ready.committedEntries);
    this.input(member, (node) => node.advance());
  }

  /** Processes one item from the append thread's queue. */
  processAppend(member: SimulatedMember): void {
    const work = member.appendWork.shift();
    if (work === undefined) return;
    this.#persist(member, work);
    const { term, vote, commit } = work;
    if (term !== 0 || vote !== 0n || commit !== 0) {
      // A conf change may have made a higher commit index durable since this work was queued.
      const known = member.durable.hardState().commit;
      this.#storeHardState(member, { term, vote, commit: Math.max(commit, known) });
    }
    this.#respond(member, work);
  }

  /** Processes one item from the apply thread's queue. */
  processApply(member: SimulatedMember): void {
    const work = member.applyWork.shift();
    if (work === undefined) return;
    this.#apply(member, work.entries);
    this.#respond(member, work);
  }

  /** Takes a snapshot at the applied index, and compacts the log up to `compactTo`. */
  takeSnapshot(member: SimulatedMember, compactTo: (applied: number) => number): void {
    const { durable } = member;
    const applied = member.node.appliedIndex;
    const index = Math.min(compactTo(applied), snapshotIndex(durable.snapshot()));
    if (index >= durable.firstIndex()) durable.compact(index);
    this.check(member);
  }

  crash(member: SimulatedMember): void {
    this.counts.crashes++;
    member.crash();
  }

  restart(member: SimulatedMember): void {
    member.restart();
    this.check(member);
  }

  #persist(
    member: SimulatedMember,
    work: { readonly entries: readonly Entry[]; readonly snapshot: Snapshot | null },
  ): void {
    const { durable } = member;
    if (work.snapshot !== null && durable.applySnapshot(work.snapshot)) {
      this.counts.snapshots++;
      member.confState = work.snapshot.metadata!.confState!;
      member.machineIndex = snapshotIndex(work.snapshot);
      // The log marker and the hard state are written atomically, so the commit index never lags
      // the dummy entry.
      this.#makeCommitDurable(member, snapshotIndex(work.snapshot));
    }
    durable.append(work.entries);
  }

  #storeHardState(
    member: SimulatedMember,
    state: { readonly term: number; readonly vote: bigint; readonly commit: number },
  ): void {
    if (isEmptyHardState(state)) return;
    member.durable.setHardState({ ...state });
    member.durableState.check(member.id, state);
    this.#invariants.stored(member.id, state);
  }

  #makeCommitDurable(member: SimulatedMember, commit: number): void {
    const state = member.durable.hardState();
    if (state.commit < commit) this.#storeHardState(member, { ...state, commit });
  }

  #apply(member: SimulatedMember, entries: readonly Entry[]): void {
    for (const entry of entries) {
      // Skip entries that were queued for applying but have since been superseded by a snapshot.
      if (entry.Index <= member.machineIndex) continue;
      this.counts.applied++;
      if (!isConfChangeEntry(entry)) {
        member.machineIndex = entry.Index;
        continue;
      }
      this.counts.confChanges++;
      // In synchronous mode the entry is already durable. Make its commit index durable too.
      if (entry.Index <= member.durable.lastIndex()) this.#makeCommitDurable(member, entry.Index);
      const change = this.#permitted(member, decodeConfChange(entry));
      member.confState = this.input(member, (node) => node.applyConfChange(change));
      member.machineIndex = entry.Index;
    }
  }

  /**
   * Returns the change if it is valid. Otherwise returns a no-op change, which is identical on all
   * members.
   */
  #permitted(member: SimulatedMember, change: ConfChange): ConfChange {
    const { configuration, members } = member.core.tracker;
    try {
      applyChange({ configuration, members }, change, member.core.newMember());
      return change;
    } catch (error) {
      if (!(error instanceof ConfChangeError)) throw error;
      return { ...change, nodeId: 0n };
    }
  }

  #respond(member: SimulatedMember, work: Message): void {
    for (const response of work.responses) {
      if (!member.isUp) return;
      if (response.to === member.id) this.input(member, (node) => node.step(response));
      else this.#release(member, response);
    }
  }

  #release(member: SimulatedMember, message: Message): void {
    this.#invariants.released(member, message);
    this.#invariants.claimed(member, message);
    this.network.push(message);
    if (message.type !== MessageType.MsgSnap) return;
    // A real transport reports the result of every snapshot transfer. The simulation reports
    // success as soon as the snapshot is sent.
    this.input(member, (node) => node.reportSnapshot(message.to, "finish"));
  }
}

function waitsForDisk(message: Message): boolean {
  return isGatedType(message.type) || isVoteRequest(message);
}
