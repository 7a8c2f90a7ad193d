/**
 * Whether the leader that this member follows would get what is forwarded to it now. A leader that died
 * stays the leader until an election timeout has passed, and a proposal that is sent to it is lost: its
 * client would wait in vain for the whole request timeout, and not know whether it took effect.
 *
 * The transport tells of a connection that broke; a host that vanished, or stands still, tells itself by
 * missing heartbeats. Any word of the leader ends the doubt.
 */

import type { RawNode } from "@kvorum/raft";
import { MAX_MISSED_HEARTBEATS } from "../common/limits.ts";

export class LeaderContact {
  readonly #node: Pick<RawNode, "lead" | "leadSilenceTicks">;
  /** The leader that could not be reached, and was not heard since; or 0. */
  #lostId = 0n;

  constructor(node: Pick<RawNode, "lead" | "leadSilenceTicks">) {
    this.#node = node;
  }

  /** Always true where this member leads itself. */
  get isThere(): boolean {
    const { lead, leadSilenceTicks } = this.#node;
    return leadSilenceTicks < MAX_MISSED_HEARTBEATS && this.#lostId !== lead;
  }

  /** Something could not be delivered to this member. */
  lost(id: bigint): void {
    if (id === this.#node.lead) this.#lostId = id;
  }

  /** This member has sent something. */
  heard(id: bigint): void {
    if (id === this.#lostId) this.#lostId = 0n;
  }
}
