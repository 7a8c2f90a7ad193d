/**
 * Estimates whether a proposal forwarded now would reach the leader. A crashed leader is still
 * considered the leader until an election timeout passes, and proposals sent to it are lost. Their
 * clients would wait for the full request timeout and not learn the outcome.
 *
 * The transport reports broken connections, and missed heartbeats reveal a vanished or stalled
 * host. Any message from the leader restores contact.
 */

import type { RawNode } from "@kvorum/raft";
import { MAX_MISSED_HEARTBEATS } from "../common/limits.ts";

export class LeaderContact {
  /** True from a process pause or a partition until a quorum has confirmed the leader. */
  isUnconfirmed = false;
  readonly #node: Pick<RawNode, "lead" | "leadSilenceTicks">;
  /** ID of the leader if a delivery to it failed and it has sent nothing since. Otherwise 0. */
  #lostId = 0n;

  constructor(node: Pick<RawNode, "lead" | "leadSilenceTicks">) {
    this.#node = node;
  }

  /** Whether the leader appears reachable. A leader can reach itself. */
  get isReachable(): boolean {
    const { lead, leadSilenceTicks } = this.#node;
    return !this.isUnconfirmed && leadSilenceTicks < MAX_MISSED_HEARTBEATS && this.#lostId !== lead;
  }

  /** Records a failed delivery to member `id`. */
  lost(id: bigint): void {
    if (id === this.#node.lead) this.#lostId = id;
  }

  /** Records a message from member `id`. */
  received(id: bigint): void {
    if (id === this.#lostId) this.#lostId = 0n;
  }
}
