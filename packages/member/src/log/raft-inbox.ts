/**
 * What waits to go into raft: entries of this member, conf changes, and what followers have
 * forwarded. Everything that came since the last turn of the loop goes in together.
 *
 * Without a leader, and while the leadership is handed over, raft takes no proposals; a leader that was
 * removed, or cannot be reached, would not get them. They wait here then instead of failing, each until
 * its client gives up or its request times out: a member that ends, however it does, costs the clients of
 * others nothing but the time until the next one leads. What was given up on must not take effect later,
 * when it could undo what others have written meanwhile.
 *
 * A leader takes one conf change at a time. The next, its own or a follower's, waits here until it has
 * applied the last one, since whoever proposed it would never hear of it again. What it was judged by has
 * changed then, so that it is judged anew.
 *
 * A leader that has applied its own removal ends in a moment, and nobody takes anything from it: there
 * they fail at once, with an error by which clients know that they may try another member.
 */

import type { Clock } from "@kvorum/base";
import { DecodeError, RequestError, raftpb } from "@kvorum/proto";
import { isConfChangeEntry, payloadSizeBytes, type RawNode } from "@kvorum/raft";
import { FORWARDED_WAIT_MS, MAX_FORWARDED, MAX_FORWARDED_BYTES } from "../common/limits.ts";
import { LeaderContact } from "./leader-contact.ts";
import type { PendingRequests } from "./pending-requests.ts";

interface Forwarded {
  readonly message: raftpb.Message;
  readonly bytes: number;
  readonly sinceMs: number;
}

export interface RaftInboxOptions {
  readonly node: RawNode;
  readonly proposals: PendingRequests;
  readonly clock: Clock;
  /** Whether a follower's change of the membership may still be made after those before it. */
  readonly mayChange: (change: raftpb.ConfChange) => boolean;
  /** This leader has no room for what a follower has forwarded. */
  readonly refuse: (proposal: raftpb.Message) => void;
}

export class RaftInbox {
  readonly #options: RaftInboxOptions;
  readonly #node: RawNode;
  readonly #proposals: PendingRequests;
  readonly #clock: Clock;
  readonly contact: LeaderContact;
  #entries: Uint8Array[] = [];
  /** Of the entries, in their order: whom they belong to. */
  #ids: number[] = [];
  #changes: { readonly change: raftpb.ConfChange; readonly isWanted: () => boolean }[] = [];
  #forwarded: Forwarded[] = [];
  #forwardedBytes = 0;
  /** Something has waited here for longer than a turn. */
  #hasWaited = false;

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

  /** A leader is known, can be reached and takes proposals. */
  get isOpen(): boolean {
    return this.#node.canReachLead && this.#node.leadTransferee === 0n && this.contact.isThere;
  }

  /** Something waits that raft would take now. */
  get isReady(): boolean {
    if (this.isEmpty || !this.isOpen) return false;
    return (
      this.#entries.length > 0 ||
      !this.#node.hasPendingChange ||
      this.#forwarded.some(({ message }) => !this.#isEarlyChange(message))
    );
  }

  add(idLow: number, data: Uint8Array): void {
    this.#entries.push(data);
    this.#ids.push(idLow);
  }

  addChange(change: raftpb.ConfChange, isWanted: () => boolean): void {
    this.#changes.push({ change, isWanted });
  }

  /**
   * A proposal of a follower, for which this member leads or led a moment ago. False: it goes into raft as
   * it comes.
   */
  hold(message: raftpb.Message): boolean {
    if (this.isOpen && !this.#isEarlyChange(message)) return false;
    if (this.#forwarded.length >= MAX_FORWARDED) return false;
    const bytes = payloadSizeBytes(message.entries);
    if (this.#forwardedBytes + bytes > MAX_FORWARDED_BYTES) return false;
    this.#forwarded.push({ message, bytes, sinceMs: this.#clock.monotonicMs() });
    this.#forwardedBytes += bytes;
    return true;
  }

  /** Gives raft everything, if it takes proposals now. To be called with every tick while some wait. */
  propose(): void {
    if (this.isEmpty) return;
    if (!this.isOpen) {
      this.#hasWaited = true;
      this.#forgetUnwanted();
      return;
    }
    if (this.#hasWaited) this.#forgetUnwanted();
    for (const forwarded of this.#forwarded.splice(0)) {
      if (this.#isEarlyChange(forwarded.message)) {
        this.#forwarded.push(forwarded);
        continue;
      }
      this.#forwardedBytes -= forwarded.bytes;
      this.#pass(forwarded.message);
    }
    if (this.#entries.length > 0) {
      const entries = this.#entries;
      const ids = this.#ids;
      this.#entries = [];
      this.#ids = [];
      if (this.#node.propose(entries) !== null) {
        // While the inbox is open, the only other cause is the limit on uncommitted bytes.
        const error = new RequestError(this.#node.isRemovedLeader ? "NoLeader" : "TooManyRequests");
        for (const id of ids) this.#proposals.withdraw(id)?.failed(error);
      }
    }
    // A refused one has no effect; whoever proposed it waits as long as it likes to, as in etcd.
    while (this.#changes.length > 0 && !this.#node.hasPendingChange) {
      this.#node.proposeConfChange(this.#changes.shift()!.change);
    }
    this.#hasWaited = !this.isEmpty;
  }

  /** What has waited goes into raft, or on to the leader. */
  #pass(message: raftpb.Message): void {
    const { mayChange, refuse } = this.#options;
    if (this.#node.role === "leader" && !changesIn(message).every(mayChange)) return;
    if (this.#node.step(message) === "dropped") refuse(message);
  }

  #isEarlyChange(message: raftpb.Message): boolean {
    return this.#node.hasPendingChange && message.entries.some(isConfChangeEntry);
  }

  /** Nobody waits for these any more, and their clients may have tried again. */
  #forgetUnwanted(): void {
    const oldestMs = this.#clock.monotonicMs() - FORWARDED_WAIT_MS;
    while (this.#forwarded.length > 0 && this.#forwarded[0]!.sinceMs <= oldestMs) {
      this.#forwardedBytes -= this.#forwarded.shift()!.bytes;
    }
    this.#changes = this.#changes.filter(({ isWanted }) => isWanted());
    const isWanted = this.#ids.map((id) => this.#proposals.isWanted(id));
    if (!isWanted.includes(false)) return;
    this.#entries = this.#entries.filter((_, i) => isWanted[i]);
    this.#ids = this.#ids.filter((_, i) => isWanted[i]);
  }
}

/** Without those that cannot be read, which raft refuses. */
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
