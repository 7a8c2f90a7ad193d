/**
 * Computes the next configuration and its members' progress from the current membership. The
 * functions work on copies, so that a rejected change has no side effects. docs/spec/raft.md 13.1,
 * 13.6 to 13.8.
 */

import { assert } from "@kvorum/base";
import { type ConfChange, ConfChangeType, type ConfState, NONE } from "../messages.ts";
import type { Configuration } from "../tracker/configuration.ts";
import { Inflights } from "../tracker/inflights.ts";
import { Progress } from "../tracker/progress.ts";

/** A change that the present configuration does not allow. */
export class ConfChangeError extends Error {
  override readonly name = "ConfChangeError";
}

/** A configuration, with one Progress for each of its members in ascending id order. */
export interface Membership {
  readonly configuration: Configuration;
  readonly members: readonly Progress[];
}

/** Initial values for the progress of a new member. */
export interface NewMember {
  readonly lastIndex: number;
  readonly maxInflightMessages: number;
  readonly maxInflightBytes: number;
}

/**
 * Adds, promotes, demotes or removes one member.
 * @throws ConfChangeError
 */
export function applyChange(
  from: Membership,
  { type, nodeId }: Pick<ConfChange, "type" | "nodeId">,
  fresh: NewMember,
): Membership {
  let members = from.members;
  // The application rejects a change by setting its node id to NONE.
  if (nodeId !== NONE && type !== ConfChangeType.ConfChangeUpdateNode) {
    members = members.filter(({ id }) => id !== nodeId);
    const isLearner = type === ConfChangeType.ConfChangeAddLearnerNode;
    if (isLearner || type === ConfChangeType.ConfChangeAddNode) {
      const existing = from.members.find(({ id }) => id === nodeId);
      members = [
        ...members,
        existing ? withRole(existing, isLearner) : newProgress(nodeId, isLearner, fresh),
      ];
    } else if (type !== ConfChangeType.ConfChangeRemoveNode) {
      throw new ConfChangeError(`unexpected conf type ${type}`);
    }
  }
  if (members.every(({ isLearner }) => isLearner)) throw new ConfChangeError("removed all voters");
  return membershipOf(members);
}

/**
 * Restores the membership from `state`. Throws an AssertionError if no sequence of changes produces
 * that ConfState.
 */
export function restoreMembership(state: ConfState, fresh: NewMember): Membership {
  const { voters, learners, votersOutgoing, learnersNext, autoLeave } = state;
  assert(
    votersOutgoing.length === 0 && learnersNext.length === 0 && !autoLeave,
    "unable to restore the configuration: joint configurations are not supported",
  );
  assert(
    voters.length > 0 || learners.length === 0,
    "unable to restore the configuration: it has no voters",
  );
  return membershipOf([
    ...voters.map((id) => newProgress(id, false, fresh)),
    ...learners.map((id) => newProgress(id, true, fresh)),
  ]);
}

/** Derives the configuration from the members' roles, so that the two cannot disagree. */
export function membershipOf(unsorted: readonly Progress[]): Membership {
  const members = [...unsorted].sort((a, b) => (a.id < b.id ? -1 : 1));
  assert(
    members.every(({ id }, i) => id > (members[i - 1]?.id ?? NONE)),
    "invalid configuration: a member ID is zero or listed twice",
  );
  const voters = members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
  const learners = members.filter(({ isLearner }) => isLearner).map(({ id }) => id);
  return { configuration: { voters, learners }, members };
}

/** Copies on write, because Progress objects are shared with the old membership. */
function withRole(progress: Progress, isLearner: boolean): Progress {
  if (progress.isLearner === isLearner) return progress;
  const changed = progress.clone();
  changed.isLearner = isLearner;
  return changed;
}

function newProgress(id: bigint, isLearner: boolean, fresh: NewMember): Progress {
  const { lastIndex, maxInflightMessages, maxInflightBytes } = fresh;
  return new Progress(id, {
    next: Math.max(lastIndex, 1),
    isLearner,
    // Treat the new member as active, or a quorum check right after the change could make the
    // leader step down.
    recentActive: true,
    inflights: new Inflights({ maxMessages: maxInflightMessages, maxBytes: maxInflightBytes }),
  });
}
