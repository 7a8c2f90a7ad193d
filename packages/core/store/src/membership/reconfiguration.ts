/**
 * Strict reconfiguration checks. They run before a membership change is proposed, to prevent the
 * change from causing a loss of quorum. They are pure functions of membership and peer
 * connectivity. They run only on the local member and never during apply. docs/spec/api.md 6.
 */

import { RequestError } from "@kvorum/proto";
import type { Member } from "./member-json.ts";

/** The inputs of a reconfiguration check. */
export interface ReconfigurationView {
  readonly members: readonly Member[];
  readonly localId: bigint;
  /**
   * Whether a peer has been connected continuously for 5 s. Not called for the local member.
   */
  readonly isActive: (id: bigint) => boolean;
  /** Whether a peer is currently connected, for any length of time. */
  readonly isConnected: (id: bigint) => boolean;
  /** Whether the disk of a peer or of the local member is stalled, so that it acknowledges nothing. */
  readonly isStalled: (id: bigint) => boolean;
}

/** Checks the addition of a voter or learner. Returns null if the change may be proposed. */
export function checkAddMember(
  view: ReconfigurationView,
  added: { readonly isLearner: boolean },
): RequestError | null {
  const voters = view.members.filter((member) => !member.isLearner);
  if (!added.isLearner) {
    const started = voters.filter(isStarted).length;
    const isOnlyMember = voters.length === 1 && started === 1;
    if (!isOnlyMember && started < quorum(voters.length + 1)) {
      return new RequestError("NotEnoughStarted");
    }
  }
  if (voters.length === 1) return null;
  const active = voters.filter((member) => isActive(view, member)).length;
  return active < quorum(voters.length + 1) ? new RequestError("Unhealthy") : null;
}

/** Checks the removal of a member. Learners and unknown members always pass. */
export function checkRemoveMember(view: ReconfigurationView, id: bigint): RequestError | null {
  const target = view.members.find((member) => member.id === id);
  if (target === undefined || target.isLearner) return null;
  const voters = view.members.filter((member) => !member.isLearner);
  const remaining = voters.filter((member) => member.id !== id);
  if (remaining.filter(isStarted).length < quorum(remaining.length)) {
    return new RequestError("NotEnoughStarted");
  }
  // Removing a disconnected member cannot reduce the active quorum. A member that has just
  // reconnected is treated as part of that quorum. So is a stalled one, which may still commit its
  // own removal when its disk recovers.
  if (id !== view.localId && !view.isConnected(id)) return null;
  const active = voters.filter((member) => isActive(view, member)).length;
  const stillActive = view.isStalled(id) ? active : active - 1;
  return stillActive < quorum(remaining.length) ? new RequestError("Unhealthy") : null;
}

/**
 * Rejects removal of the last voter when the strict check is off. A cluster without voters can
 * neither commit nor start.
 */
export function checkLastVoter(members: readonly Member[], id: bigint): RequestError | null {
  const voters = members.filter((member) => !member.isLearner);
  const isLast = voters.length === 1 && voters[0]!.id === id;
  return isLast ? new RequestError("NotEnoughStarted") : null;
}

/** Checks the promotion of a learner, which is treated as a started voter. */
export function checkPromoteMember(view: ReconfigurationView, id: bigint): RequestError | null {
  const voters = view.members.filter((member) => !member.isLearner && member.id !== id);
  const started = voters.filter(isStarted).length + 1;
  return started < quorum(voters.length + 1) ? new RequestError("NotEnoughStarted") : null;
}

function isStarted(member: Member): boolean {
  return member.name !== "";
}

function isActive(view: ReconfigurationView, member: Member): boolean {
  if (view.isStalled(member.id)) return false;
  return member.id === view.localId || view.isActive(member.id);
}

function quorum(votersCount: number): number {
  return Math.floor(votersCount / 2) + 1;
}
