/**
 * Decides whether members can be removed without endangering the quorum, and in which order.
 * Performs no I/O.
 */

import { CommandError, ExitCode } from "@kvorum/command-kit";

export interface MemberState {
  /** In hexadecimal. */
  readonly id: string;
  /** Empty until the member has started. */
  readonly name: string;
  readonly isLearner: boolean;
  readonly isLeader: boolean;
  /** Whether the member responds and has a leader. */
  readonly isHealthy: boolean;
  readonly isTarget: boolean;
}

export const labelOf = ({ id, name }: MemberState): string => name || id;

/**
 * Returns the members to remove, in removal order: learners, unhealthy voters, healthy followers,
 * and the leader. This order keeps the fraction of healthy voters at or above its final value after
 * every removal.
 *
 * @throws CommandError if the removal is unsafe.
 */
export function planRemoval(members: readonly MemberState[]): MemberState[] {
  const rank = ({ isHealthy, isLeader, isLearner }: MemberState): number =>
    isLearner ? 0 : 1 + Number(isHealthy) + Number(isLeader);
  const targets = members.filter(({ isTarget }) => isTarget).sort((a, b) => rank(a) - rank(b));
  const voters = members.filter(({ isLearner }) => !isLearner);
  const remaining = voters.filter(({ isTarget }) => !isTarget);
  if (remaining.length === 0) throw unsafe("no voter would remain");
  const unhealthy = voters.filter(({ isHealthy }) => !isHealthy);
  if (2 * unhealthy.length >= voters.length) {
    throw unsafe(`the cluster has no quorum; unhealthy: ${unhealthy.map(labelOf).join(", ")}`);
  }
  const weak = remaining.filter(({ isHealthy }) => !isHealthy);
  if (weak.length > 0 && voters.some(({ isHealthy, isTarget }) => isHealthy && isTarget)) {
    throw unsafe(`repair or remove the unhealthy voters first: ${weak.map(labelOf).join(", ")}`);
  }
  return targets;
}

function unsafe(reason: string): CommandError {
  return new CommandError(ExitCode.Error, `no member was removed: ${reason}`);
}
