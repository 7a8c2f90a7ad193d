/**
 * Connects raft to the transport: sends messages, maintains the peer set, and reports connectivity.
 * A MsgSnap is expanded into a full snapshot, which bypasses the transport's queues.
 * docs/spec/peer-protocol.md 2, 3 and 7.
 */

import type { PeerTransport } from "@kvorum/peer";
import type { raftpb } from "@kvorum/proto";
import { MessageType } from "@kvorum/raft";
import type { Store } from "@kvorum/store";
import type { BootstrapMember } from "../common/member-options.ts";
import { isStalledSync } from "../disk/disk-stalls.ts";
import type { OutgoingSnapshots } from "../snapshots/outgoing-snapshots.ts";
import type { AppendStatistics } from "./append-statistics.ts";
import type { CommitNotices } from "./commit-notices.ts";
import type { PeerGate } from "./peer-gate.ts";

export interface PeerLinksOptions {
  readonly localId: bigint;
  readonly store: Store;
  readonly loop: { readonly syncAgeMs: number };
  readonly transport: Pick<
    PeerTransport,
    | "addPeer"
    | "removePeer"
    | "activeSinceMs"
    | "proposalCapacityOf"
    | "syncAgeMsOf"
    | "clockOffsetMsOf"
  >;
  readonly gate: Pick<PeerGate, "send">;
  readonly outgoing: Pick<OutgoingSnapshots, "add" | "removed">;
  readonly appends: AppendStatistics;
  readonly notices: Pick<CommitNotices, "sift" | "forget">;
}

export class PeerLinks {
  readonly #options: PeerLinksOptions;
  readonly #peers = new Set<bigint>();

  constructor(options: PeerLinksOptions) {
    this.#options = options;
  }

  /** Sends raft's messages in order. Commit notices may be delayed. */
  send(messages: readonly raftpb.Message[]): void {
    const leaving = this.#options.notices.sift(messages);
    if (leaving.length > 0) this.sendNow(leaving);
  }

  /** Like `send`, but never delays a message. */
  sendNow(messages: readonly raftpb.Message[]): void {
    const { appends, gate, outgoing } = this.#options;
    appends.countSent(messages);
    if (messages.some(({ type }) => type === MessageType.MsgSnap)) {
      for (const message of messages) {
        if (message.type === MessageType.MsgSnap) outgoing.add(message);
        else gate.send([message]);
      }
    } else gate.send(messages);
  }

  /** See `PeerTransport.proposalCapacityOf`. */
  proposalCapacityOf(id: bigint): number {
    return this.#options.transport.proposalCapacityOf(id);
  }

  /** Adds the members as peers of the transport, skipping the local member. */
  connect(members: readonly BootstrapMember[]): void {
    for (const { id, peerUrls } of members) {
      if (id === this.#options.localId) continue;
      this.#peers.add(id);
      this.#options.transport.addPeer(id, peerUrls);
    }
  }

  /** Call after a conf change, which may have added, updated or removed member `id`. */
  changed(id: bigint): void {
    const { localId, store } = this.#options;
    if (id === localId) return;
    const member = store.members.get(id);
    if (member !== undefined) this.connect([member]);
    else this.#forget(id);
  }

  /** Call after a snapshot, which may have added or removed any peer. */
  replaced(): void {
    const { members } = this.#options.store;
    for (const id of this.#peers) {
      if (members.get(id) === undefined) this.#forget(id);
    }
    this.connect(members.list);
  }

  #forget(id: bigint): void {
    const { appends, notices, outgoing, transport } = this.#options;
    notices.forget(id);
    this.#peers.delete(id);
    transport.removePeer(id);
    appends.forget(id);
    outgoing.removed(id);
  }

  isActive(id: bigint): boolean {
    return id === this.#options.localId || this.#options.transport.activeSinceMs(id) !== null;
  }

  /**
   * Whether the member has been connected since `sinceMs` or earlier. Always true for the local
   * member.
   */
  isActiveSince(id: bigint, sinceMs: number): boolean {
    if (id === this.#options.localId) return true;
    const activeSinceMs = this.#options.transport.activeSinceMs(id);
    return activeSinceMs !== null && activeSinceMs <= sinceMs;
  }

  /** Whether the disk of a peer or of the local member is stalled. Go members do not report it. */
  isStalled(id: bigint): boolean {
    const { localId, loop, transport } = this.#options;
    return isStalledSync(id === localId ? loop.syncAgeMs : transport.syncAgeMsOf(id));
  }

  /** See `PeerTransport.clockOffsetMsOf`. */
  get clockOffsetsMs(): number[] {
    const { store, transport } = this.#options;
    return store.members.list.map(({ id }) => transport.clockOffsetMsOf?.(id) ?? 0);
  }

  /** Whether a majority of the voters has been connected since `sinceMs` or earlier. */
  hasQuorumSince(sinceMs: number): boolean {
    const voters = this.#options.store.members.list.filter(({ isLearner }) => !isLearner);
    const connected = voters.filter(({ id }) => this.isActiveSince(id, sinceMs)).length;
    return connected > Math.floor(voters.length / 2);
  }

  /** Whether any other voter is connected. */
  get hasActiveVoter(): boolean {
    const { localId, store } = this.#options;
    return store.members.list.some(
      ({ id, isLearner }) => !isLearner && id !== localId && this.isActive(id),
    );
  }

  /** The other voter that has been connected the longest and is not stalled, or null. */
  get longestActiveVoter(): bigint | null {
    const { localId, store } = this.#options;
    let longest: bigint | null = null;
    let leastMs = Number.POSITIVE_INFINITY;
    for (const { id, isLearner } of store.members.list) {
      if (isLearner || id === localId || this.isStalled(id)) continue;
      const sinceMs = this.#options.transport.activeSinceMs(id);
      if (sinceMs !== null && sinceMs < leastMs) {
        leastMs = sinceMs;
        longest = id;
      }
    }
    return longest;
  }
}
