/**
 * Queue of proposals for raft: local entries, conf changes, and proposals forwarded by followers.
 * Everything queued since the last loop iteration is submitted together.
 *
 * Raft accepts no proposals without a leader or during a leadership transfer. A removed or
 * unreachable leader would not receive proposals. In those cases proposals stay queued until the
 * client cancels or the request times out. The loss of a member therefore only delays other
 * members' clients until the next election. A canceled proposal must not take effect later, when it
 * could overwrite newer writes.
 *
 * A follower submits only as many bytes as its link to the leader can queue, because a proposal
 * that the transport drops is never sent again. The others wait here, in order. The leader's next
 * message or the next tick resumes them.
 *
 * A client's write is bound to the term in which it is submitted, and returns to this queue if it is
 * lost with that term's leader. docs/decisions/0019-bound-writes.md.
 *
 * A leader accepts one conf change at a time and silently drops any others. Each local or forwarded
 * change therefore stays queued until the previous change is applied. The queued change is then
 * validated again, because the membership has changed.
 *
 * A leader that has applied its own removal is about to stop and cannot replicate entries. Its
 * proposals fail immediately, with an error that lets clients retry on another member.
 */

import { assert, type Clock } from "@kvorum/base";
import { DecodeError, RequestError, raftpb } from "@kvorum/proto";
import {
  isConfChangeEntry,
  isForced,
  MessageType,
  payloadSizeBytes,
  type RawNode,
} from "@kvorum/raft";
import type { RedirectFilter } from "../common/interfaces.ts";
import {
  FORWARDED_WAIT_MS,
  MAX_FORWARDED,
  MAX_FORWARDED_BYTES,
  MAX_PROPOSAL_MESSAGES,
  MAX_QUEUED_BYTES,
} from "../common/limits.ts";
import { LeaderContact } from "./leader-contact.ts";
import type { PendingRequests } from "./pending-requests.ts";

interface Forwarded {
  readonly message: raftpb.Message;
  readonly bytes: number;
  readonly sinceMs: number;
}

/** Consecutive local proposals that share a message. */
interface Batch {
  readonly isBound: boolean;
  readonly ids: number[];
  readonly entries: Uint8Array[];
}

export interface RaftInboxOptions {
  readonly node: RawNode;
  readonly proposals: PendingRequests;
  readonly clock: Clock;
  /**
   * Whether a membership change from a follower is still valid after earlier changes have been
   * applied.
   */
  readonly mayChange: (change: raftpb.ConfChange) => boolean;
  /** See `PeerTransport.proposalCapacityOf`. */
  readonly proposalCapacityOf: (leaderId: bigint) => number;
  /** Whether any member may run Go etcd. No write is then bound or submitted again. */
  readonly mayHaveGo: () => boolean;
  /** A member that is behind binds no writes, because they would wait out its lag twice. */
  readonly isBehind: () => boolean;
  /** Called when this leader drops a forwarded proposal because of overload. */
  readonly reject: (proposal: raftpb.Message) => void;
}

export class RaftInbox {
  readonly #options: RaftInboxOptions;
  readonly #node: RawNode;
  readonly #proposals: PendingRequests;
  readonly #clock: Clock;
  readonly contact: LeaderContact;
  /**
   * Set while this member cannot apply entries because of its disk. The other members would commit
   * a client's write, and the client would receive a timeout. The member's own proposals,
   * such as the withdrawal of a lock, are still submitted.
   */
  holdsClientWrites = false;
  #entries: Uint8Array[] = [];
  #entriesBytes = 0;
  /** Request IDs of `#entries`, in the same order. */
  #ids: number[] = [];
  /** How many of the first entries are held because of `holdsClientWrites`. */
  #heldCount = 0;
  #changes: { readonly change: raftpb.ConfChange; readonly isWanted: () => boolean }[] = [];
  #forwarded: Forwarded[] = [];
  #forwardedBytes = 0;

  constructor(options: RaftInboxOptions) {
    this.#options = options;
    this.#node = options.node;
    this.#proposals = options.proposals;
    this.#clock = options.clock;
    this.contact = new LeaderContact(options.node);
  }

  get isEmpty(): boolean {
    return this.#entries.length + this.#changes.length + this.#forwarded.length === 0;
  }

  /** Whether a leader is known, reachable and accepting proposals. */
  get isOpen(): boolean {
    return this.#node.canReachLead && this.#node.leadTransferee === 0n && this.contact.isReachable;
  }

  /** How many bytes may be submitted now. The last proposal may exceed it. */
  get #capacityBytes(): number {
    if (!this.isOpen) return 0;
    if (this.#node.role === "leader") return Number.POSITIVE_INFINITY;
    return this.#options.proposalCapacityOf(this.#node.lead);
  }

  /** Whether raft would accept any queued proposal now. */
  get isReady(): boolean {
    if (this.isEmpty || this.#capacityBytes <= 0) return false;
    return (
      this.#entries.length > (this.holdsClientWrites ? this.#heldCount : 0) ||
      (this.#changes.length > 0 && !this.#node.hasPendingChange) ||
      this.#forwarded.some(({ message }) => !this.#isBlockedChange(message))
    );
  }

  /** The size of the queued local and forwarded entries. */
  get queuedBytes(): number {
    return this.#entriesBytes + this.#forwardedBytes;
  }

  /** Request IDs of the local entries that raft has never seen. */
  get queuedIds(): readonly number[] {
    return this.#ids.filter((id) => !this.#proposals.isRequeued(id));
  }

  /** IDs of the local conf changes that have not been passed to raft yet. */
  get queuedChangeIds(): readonly bigint[] {
    return this.#changes.map(({ change }) => change.id);
  }

  /** Queues a pending request's entry, or fails the request if the queue is full. */
  add(idLow: number, data: Uint8Array): void {
    if (this.#entriesBytes >= MAX_QUEUED_BYTES) {
      this.#proposals.withdraw(idLow)?.failed(new RequestError("TooManyRequests"));
      return;
    }
    this.#entriesBytes += data.length;
    this.#entries.push(data);
    this.#ids.push(idLow);
  }

  /**
   * Call when the first entry or snapshot of `term` is applied. Queues the lost writes of earlier
   * terms again, and fails the lost proposals that cannot be resubmitted.
   */
  requeueLost(term: number): void {
    const { writes, failedIds } = this.#proposals.collectLost(term);
    this.#ids = writes.map(({ idLow }) => idLow).concat(this.#ids);
    this.#entries = writes.map(({ data }) => data).concat(this.#entries);
    for (const { data } of writes) this.#entriesBytes += data.length;
    this.#heldCount = 0;
    this.#proposals.failLost(failedIds);
  }

  /** Call before raft processes a peer's message, while an outgoing leader still knows its transfer. */
  received(message: raftpb.Message): void {
    this.contact.received(message.from);
    const { type, term } = message;
    if (type === MessageType.MsgVote && isForced(message)) {
      this.#proposals.markTransferred(term - 1, this.#node.leadTransferee !== 0n);
    } else if (type === MessageType.MsgTimeoutNow && term === this.#node.term) {
      this.#proposals.markTransferred(term, false);
    }
  }

  addChange(change: raftpb.ConfChange, isWanted: () => boolean): void {
    this.#changes.push({ change, isWanted });
  }

  /**
   * Queues a follower's proposal if raft cannot accept it yet. Called on a member that is, or
   * recently was, the leader. Returns false if the caller should pass the proposal directly to
   * raft.
   */
  hold(message: raftpb.Message): boolean {
    if (this.isOpen && !this.#isBlockedChange(message)) return false;
    if (this.#forwarded.length >= MAX_FORWARDED) return false;
    const bytes = payloadSizeBytes(message.entries);
    if (this.#forwardedBytes + bytes > MAX_FORWARDED_BYTES) return false;
    this.#forwarded.push({ message, bytes, sinceMs: this.#clock.monotonicMs() });
    this.#forwardedBytes += bytes;
    return true;
  }

  /**
   * Submits the queued proposals that raft and the link to the leader accept now. Call on every tick
   * while the queue is not empty.
   */
  propose(): void {
    if (this.isEmpty) return;
    const mayHaveGo = this.#options.mayHaveGo();
    this.#failUnsafeResubmissions(mayHaveGo);
    this.#dropUnwanted();
    let capacityBytes = this.#capacityBytes;
    if (capacityBytes > 0) {
      for (const forwarded of this.#forwarded.splice(0)) {
        if (capacityBytes <= 0 || this.#isBlockedChange(forwarded.message)) {
          this.#forwarded.push(forwarded);
          continue;
        }
        capacityBytes -= forwarded.bytes;
        this.#forwardedBytes -= forwarded.bytes;
        this.#pass(forwarded.message);
      }
      this.#proposeEntries(capacityBytes, !mayHaveGo && !this.#options.isBehind());
      this.#proposeChanges();
    }
    assert(!this.isEmpty || this.queuedBytes === 0, "an empty inbox counts bytes");
    for (const id of this.#ids) this.#proposals.markDeferred(id);
  }

  #proposeEntries(capacityBytes: number, mayBind: boolean): void {
    this.#heldCount = this.holdsClientWrites ? this.#moveClientWritesFirst() : 0;
    const { role, term } = this.#node;
    const isLeader = role === "leader";
    const start = this.#heldCount;
    const batches: Batch[] = [];
    let batch: Batch | undefined;
    let end = start;
    let bytes = 0;
    while (
      end < this.#ids.length &&
      bytes < capacityBytes &&
      batches.length < MAX_PROPOSAL_MESSAGES
    ) {
      const id = this.#ids[end]!;
      const data = this.#entries[end++]!;
      bytes += data.length;
      const isBound = this.#proposals.submitted(id, mayBind ? data : null, term, isLeader);
      // A leader forwards nothing, so it needs only one batch.
      if (batch === undefined || (batch.isBound !== isBound && !isLeader)) {
        batch = { isBound, ids: [], entries: [] };
        batches.push(batch);
      }
      batch.ids.push(id);
      batch.entries.push(data);
    }
    this.#entriesBytes -= bytes;
    this.#ids.splice(start, end - start);
    this.#entries.splice(start, end - start);
    for (const one of batches) this.#submit(one);
  }

  /** Runs before every submission, because a requeued write ages while it is held. */
  #failUnsafeResubmissions(mayHaveGo: boolean): void {
    const proposals = this.#proposals;
    for (const id of this.#ids) {
      if (!proposals.isRequeued(id)) continue;
      if (mayHaveGo || !proposals.mayResubmit(id, this.#clock.monotonicMs()))
        proposals.failLost([id]);
    }
  }

  #submit({ isBound, ids, entries }: Batch): void {
    if (this.#node.propose(entries, isBound) === null) return;
    this.#proposals.failLost(ids.filter((id) => this.#proposals.isRequeued(id)));
    // While the inbox is open, raft rejects entries only on a removed leader or at the limit on
    // uncommitted bytes.
    const error = new RequestError(this.#node.isRemovedLeader ? "NoLeader" : "TooManyRequests");
    for (const id of ids) this.#proposals.withdraw(id)?.failed(error);
  }

  /** Keeps the order within the clients' writes and within the others. Returns the number of the former. */
  #moveClientWritesFirst(): number {
    const isFromClient = this.#ids.map((id) => this.#proposals.isFromClient(id));
    const reorder = <Item>(items: Item[]): Item[] => [
      ...items.filter((_, i) => isFromClient[i]),
      ...items.filter((_, i) => !isFromClient[i]),
    ];
    this.#entries = reorder(this.#entries);
    this.#ids = reorder(this.#ids);
    return isFromClient.filter(Boolean).length;
  }

  #proposeChanges(): void {
    // A rejected change has no effect. As in etcd, the caller waits until it cancels the request.
    while (this.#changes.length > 0 && !this.#node.hasPendingChange) {
      this.#node.proposeConfChange(this.#changes.shift()!.change);
    }
  }

  /** Withdraws the selected entries and fails them with Redirected. Raft has not seen them. */
  redirect(isSelected: RedirectFilter): void {
    const queuedCount = this.#entries.length;
    const waiters = this.#proposals.withdrawSelected(this.queuedIds, isSelected);
    this.#dropUnwanted();
    assert(
      this.#entries.length + waiters.length <= queuedCount,
      "a redirected entry is still queued",
    );
    const error = new RequestError("Redirected");
    for (const waiter of waiters) waiter.failed(error);
  }

  /** Passes a queued proposal to raft, which appends it or forwards it to the leader. */
  #pass(message: raftpb.Message): void {
    const { mayChange, reject } = this.#options;
    if (this.#node.role === "leader" && !changesIn(message).every(mayChange)) return;
    if (this.#node.step(message) === "dropped") reject(message);
  }

  #isBlockedChange(message: raftpb.Message): boolean {
    return this.#node.hasPendingChange && message.entries.some(isConfChangeEntry);
  }

  /** Drops canceled and timed-out proposals, since their clients may have retried. */
  #dropUnwanted(): void {
    while (
      this.#forwarded.length > 0 &&
      this.#forwarded[0]!.sinceMs <= this.#clock.monotonicMs() - FORWARDED_WAIT_MS
    ) {
      this.#forwardedBytes -= this.#forwarded.shift()!.bytes;
    }
    this.#changes = this.#changes.filter(({ isWanted }) => isWanted());
    const isWanted = this.#ids.map((id) => this.#proposals.isWanted(id));
    if (!isWanted.includes(false)) return;
    this.#heldCount = 0;
    this.#entries = this.#entries.filter((_, i) => isWanted[i]);
    this.#entriesBytes = this.#entries.reduce((sum, { length }) => sum + length, 0);
    this.#ids = this.#ids.filter((_, i) => isWanted[i]);
  }
}

/**
 * Decodes the conf changes in a message. Malformed changes are skipped, because raft rejects them.
 */
function changesIn({ entries }: raftpb.Message): raftpb.ConfChange[] {
  const changes: raftpb.ConfChange[] = [];
  for (const { Type, Data } of entries) {
    if (Type !== raftpb.EntryType.EntryConfChange || Data === null) continue;
    try {
      changes.push(raftpb.decodeConfChange(Data));
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
    }
  }
  return changes;
}
