/**
 * Checks P16: a member that has acknowledged a membership change knows after a crash, from its own
 * disk, that the change is committed.
 */

import type { SimulatedMember } from "../cluster/cluster.ts";

export interface MembershipChange {
  readonly kind: "added" | "promoted" | "removed";
  readonly id: bigint;
}

/** After this time, a follower acknowledges a forwarded promotion that it has not yet synced. */
const PROMOTION_SYNC_WAIT_MS = 1000;

const textOf = ({ kind, id }: MembershipChange): string => `${id.toString(16)} was ${kind}`;

export class AcknowledgedChanges {
  /** The log index of each change that any member has applied. */
  readonly #indexes = new Map<string, number>();
  readonly #acknowledged: { readonly by: SimulatedMember; readonly text: string }[] = [];
  readonly #violation: (text: string) => void;

  constructor(violation: (text: string) => void) {
    this.#violation = violation;
  }

  acknowledged(by: SimulatedMember, change: MembershipChange, durationMs: number): void {
    if (change.kind === "promoted" && durationMs >= PROMOTION_SYNC_WAIT_MS) return;
    // The guarantee covers only a member that stays in the cluster.
    if (change.kind === "removed" && change.id === by.id) return;
    if (by.member?.store.members.isRemoved(by.id)) return;
    this.#acknowledged.push({ by, text: textOf(change) });
  }

  /** Call when an incarnation has opened its disk, before it receives a message. */
  opened(member: SimulatedMember): void {
    const { store } = member.member!;
    const knownIndex = Math.max(store.appliedIndex, member.life!.node!.committedIndex);
    for (const { by, text } of member.disk.damage.isAny ? [] : this.#acknowledged) {
      if (by === member && knownIndex < this.#indexes.get(text)!) {
        this.#violation(`P16: ${member.name} acknowledged that ${text}, and lost that in a crash`);
      }
    }
    const setConfState = store.setConfState.bind(store);
    store.setConfState = (state) => {
      setConfState(state);
      const { list, removedIds } = store.members;
      for (const id of removedIds) this.#note({ kind: "removed", id }, store.appliedIndex);
      for (const { id, isLearner } of list) {
        this.#note({ kind: "added", id }, store.appliedIndex);
        if (!isLearner) this.#note({ kind: "promoted", id }, store.appliedIndex);
      }
    };
  }

  #note(change: MembershipChange, index: number): void {
    const text = textOf(change);
    this.#indexes.set(text, Math.min(index, this.#indexes.get(text) ?? index));
  }
}
