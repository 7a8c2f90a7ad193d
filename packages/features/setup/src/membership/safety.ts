/** Decides whether a member may be added or replaced. Performs no I/O. */

import { CommandError, ExitCode } from "@kvorum/command-kit";

export interface Observation {
  /** In hexadecimal. */
  readonly id: string;
  /** The name, or the ID of a member that has never started. */
  readonly label: string;
  readonly isLearner: boolean;
  readonly responds: boolean;
  readonly hasLeader: boolean;
  readonly isLeader: boolean;
  /** The IDs of the peers that it is connected to, or null if its metrics cannot be read. */
  readonly links: readonly string[] | null;
}

export function rejection(reason: string): CommandError {
  return new CommandError(ExitCode.Error, `nothing was changed, because ${reason}`);
}

/** Requires the cluster's evidence, because a healthy member may be unreachable only from this host. */
export function requireDead(old: Observation, others: readonly Observation[]): void {
  if (old.responds) throw rejection(`${old.label} responds. Stop it first.`);
  const peer = others.find(({ links }) => links?.includes(old.id));
  if (peer !== undefined) {
    throw rejection(
      `${peer.label} is connected to ${old.label}. Stop ${old.label} first; a lost connection times out within seconds.`,
    );
  }
  if (!others.some(({ isLeader, links }) => isLeader && links !== null)) {
    throw rejection(
      `the leader's /metrics, which would show that ${old.label} is dead, cannot be read. If it is dead, first run: kvorum member remove ${old.label} --apply`,
    );
  }
}

/** The cluster admits a learner only if its healthy voters would be a quorum with one more voter. */
export function requireQuorum(others: readonly Observation[]): void {
  const voters = others.filter(({ isLearner }) => !isLearner);
  const unhealthy = voters.filter(({ hasLeader }) => !hasLeader);
  const neededCount = voters.length === 1 ? 1 : Math.floor((voters.length + 1) / 2) + 1;
  if (voters.length - unhealthy.length >= neededCount) return;
  const labels = unhealthy.map(({ label }) => label).join(", ");
  throw rejection(
    `the quorum needs ${neededCount} healthy voters during the change. First repair or replace: ${labels}`,
  );
}
