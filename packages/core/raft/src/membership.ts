/**
 * Configuration switches: applying a conf change, installing a snapshot's configuration, and
 * leaving a joint configuration automatically. docs/spec/raft.md 13.9 to 13.11.
 */

import { AssertionError } from "@kvorum/base";
import { applyChange, ConfChangeError, type Membership } from "./confchange/changer.ts";
import { type AnyConfChange, leaveJointEntry, toConfChangeV2 } from "./confchange/conf-change.ts";
import type { Core } from "./core.ts";
import { type ConfState, NONE } from "./messages.ts";
import { proposeEntries } from "./proposals.ts";
import { releaseParkedReads, serveConfirmedReads } from "./reads.ts";
import { broadcastAppend, sendWhatIsMissing } from "./sending.ts";
import { toConfState } from "./tracker/configuration.ts";

/**
 * Applies a committed conf change. Throws an AssertionError if the current configuration does not
 * allow the change.
 */
export function applyConfChange(core: Core, change: AnyConfChange): ConfState {
  const { configuration, members } = core.tracker;
  let membership: Membership;
  try {
    membership = applyChange({ configuration, members }, toConfChangeV2(change), core.newMember());
  } catch (error) {
    if (!(error instanceof ConfChangeError)) throw error;
    throw new AssertionError(`conf change cannot be applied: ${error.message}`);
  }
  return switchMembership(core, membership);
}

/** Makes a configuration the active one. */
export function switchMembership(core: Core, membership: Membership): ConfState {
  const { tracker, events, id } = core;
  const { configuration } = membership;
  tracker.install(configuration, membership.members);
  events.event({ kind: "configuration-switched", id, configuration });
  const confState = toConfState(configuration);
  core.isLearner = tracker.self?.isLearner ?? false;
  if (core.role !== "leader") return confState;

  if (tracker.self === null || core.isLearner) {
    // The leader is no longer a voter. Unless it steps down, it continues to lead the remaining
    // voters.
    if (core.config.stepDownOnRemoval) core.becomeFollower(core.term, NONE);
    return confState;
  }
  if (configuration.voters.length === 0) return confState;
  if (core.maybeCommit()) {
    // Fewer voters may need fewer acknowledgements.
    releaseParkedReads(core);
    broadcastAppend(core);
  } else {
    sendWhatIsMissing(core);
  }
  serveConfirmedReads(core);
  if (core.leadTransferee !== NONE && !tracker.isVoter(core.leadTransferee)) {
    const to = core.leadTransferee;
    core.abortTransfer();
    events.event({
      kind: "transfer-aborted",
      id,
      term: core.term,
      to,
      reason: "it is no longer a voter",
    });
  }
  return confState;
}

/**
 * Records that the application has applied entries up to `index`. `bytes` is their encoded size.
 */
export function appliedTo(core: Core, index: number, bytes: number): void {
  const { log, tracker } = core;
  log.appliedTo(Math.max(index, log.applied), bytes);
  const { configuration } = tracker;
  if (!configuration.autoLeave || core.role !== "leader" || log.applied < core.pendingConfIndex) {
    return;
  }
  // The proposal may be dropped, for example during a leadership transfer. It is retried the next
  // time the applied index advances.
  const isProposed = proposeEntries(core, [leaveJointEntry()]);
  core.events.event({
    kind: isProposed ? "auto-leave-proposed" : "auto-leave-dropped",
    configuration,
  });
}
