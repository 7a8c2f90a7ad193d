/**
 * Configuration switches: applying a conf change and installing a snapshot's configuration.
 * docs/spec/raft.md 13.9 and 13.10.
 */

import { AssertionError } from "@kvorum/base";
import { applyChange, ConfChangeError, type Membership } from "./confchange/changer.ts";
import type { Core } from "./core.ts";
import { type ConfChange, type ConfState, NONE } from "./messages.ts";
import { releaseParkedReads, serveConfirmedReads } from "./reads.ts";
import { broadcastAppend, sendWhatIsMissing } from "./sending.ts";
import { renderConfiguration, toConfState } from "./tracker/configuration.ts";

/**
 * Applies a committed conf change. Throws an AssertionError if the current configuration does not
 * allow the change.
 */
export function applyConfChange(core: Core, change: ConfChange): ConfState {
  const { configuration, members } = core.tracker;
  let membership: Membership;
  try {
    membership = applyChange({ configuration, members }, change, core.newMember());
  } catch (error) {
    if (!(error instanceof ConfChangeError)) throw error;
    throw new AssertionError(`conf change cannot be applied: ${error.message}`);
  }
  return switchMembership(core, membership);
}

/** Makes a configuration the active one. */
export function switchMembership(core: Core, membership: Membership): ConfState {
  const { tracker } = core;
  const { configuration } = membership;
  tracker.install(configuration, membership.members);
  core.logger.info(`switched to configuration ${renderConfiguration(configuration)}`);
  const confState = toConfState(configuration);
  core.isLearner = tracker.self?.isLearner ?? false;
  if (core.role !== "leader") return confState;

  // A leader that is no longer a voter continues to lead the remaining voters.
  if (tracker.self === null || core.isLearner) return confState;
  if (core.maybeCommit()) {
    // Fewer voters may need fewer acknowledgements.
    releaseParkedReads(core);
    broadcastAppend(core);
  } else {
    sendWhatIsMissing(core);
  }
  serveConfirmedReads(core);
  if (core.leadTransferee !== NONE && !tracker.isVoter(core.leadTransferee)) {
    core.abortTransfer("it is no longer a voter");
  }
  return confState;
}
