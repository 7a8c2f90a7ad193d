/**
 * Follower handling of appends, heartbeats and snapshots from the leader. docs/spec/raft.md 9.6,
 * 9.7 and 12S.2 to 12S.5.
 */

import { restoreMembership } from "./confchange/changer.ts";
import { isConfChangeEntry } from "./confchange/conf-change.ts";
import type { Core } from "./core.ts";
import { hex, snapshotPosition } from "./logging.ts";
import { switchMembership } from "./membership.ts";
import {
  createMessage,
  type Message,
  MessageType,
  NONE,
  type Snapshot,
  snapshotIndex,
  snapshotTerm,
} from "./messages.ts";
import { EMPTY_CONFIGURATION } from "./tracker/configuration.ts";

export function handleAppend(core: Core, message: Message): void {
  const { log } = core;
  if (message.index < log.committed) {
    // Committed entries cannot change. Report the commit index so that the leader resumes from
    // there.
    acknowledge(core, message.from, log.committed);
    return;
  }
  const previous = { index: message.index, term: message.logTerm };
  const lastMatching = log.maybeAppend(previous, message.entries);
  if (lastMatching !== -1) {
    // Commit only the entries that this message proves to match the leader's log. Later entries may
    // be from another leader.
    log.commitTo(Math.min(message.commit, lastMatching));
    // If `reject` is set on an append, the leader expects a response only if the append is
    // rejected.
    if (!message.reject) acknowledge(core, message.from, lastMatching);
    return;
  }
  const existing = log.term(message.index);
  const term = typeof existing === "number" ? existing : 0;
  core.logger.debug(
    `[logterm: ${term}, index: ${message.index}] rejected MsgApp ` +
      `[logterm: ${message.logTerm}, index: ${message.index}] from ${hex(message.from)}`,
  );
  // The hint lets the leader skip all terms in its log that cannot match this log.
  const hint = log.findByTerm({
    index: Math.min(message.index, log.lastIndex()),
    term: message.logTerm,
  });
  const response = createMessage(MessageType.MsgAppResp, message.from);
  response.index = message.index;
  response.reject = true;
  response.rejectHint = hint.index;
  response.logTerm = hint.term;
  core.send(response);
}

export function handleHeartbeat(core: Core, message: Message): void {
  core.log.commitTo(message.commit);
  const response = createMessage(MessageType.MsgHeartbeatResp, message.from);
  response.context = message.context;
  // While entries wait for storage, report how far this member has applied. This is not an
  // acknowledgement, and only affects flow control. Go etcd ignores the field.
  if (core.config.maxEarlyEntries > 0 && core.log.unstable.entries.length > 0) {
    response.index = core.log.applied;
  }
  core.send(response);
}

export function handleSnapshot(core: Core, message: Message): void {
  const snapshot = message.snapshot ?? { data: null, metadata: null };
  const { log } = core;
  if (restore(core, snapshot)) {
    core.logger.info(`[commit: ${log.committed}] restored snapshot ${snapshotPosition(snapshot)}`);
    acknowledge(core, message.from, log.lastIndex());
  } else {
    core.logger.info(`[commit: ${log.committed}] ignored snapshot ${snapshotPosition(snapshot)}`);
    acknowledge(core, message.from, log.committed);
  }
}

/**
 * Replaces the log and configuration with the snapshot's. Returns false if the snapshot was not
 * installed.
 */
function restore(core: Core, snapshot: Snapshot): boolean {
  const { log, id } = core;
  const index = snapshotIndex(snapshot);
  const term = snapshotTerm(snapshot);
  if (index <= log.committed) return false;
  if (core.role !== "follower") {
    core.logger.warn(`attempted to restore snapshot as ${core.role}; should never happen`);
    core.becomeFollower(core.term + 1, NONE);
    return false;
  }
  const confState = snapshot.metadata?.confState ?? null;
  const isMember =
    confState !== null && (confState.voters.includes(id) || confState.learners.includes(id));
  if (confState === null || !isMember) {
    core.logger.warn(
      `attempted to restore snapshot ${snapshotPosition(snapshot)} but it is not in its ` +
        "ConfState; should never happen",
    );
    return false;
  }
  if (log.matchesTerm({ index, term })) {
    log.commitTo(index);
    core.logger.info(
      `[commit: ${log.committed}] fast-forwarded commit to snapshot ${snapshotPosition(snapshot)}`,
    );
    return false;
  }
  // Reject the snapshot if the application is about to apply a conf change that the snapshot
  // already includes. That change would otherwise be applied on top of the snapshot's
  // configuration. The leader will retry.
  const range = { to: log.applying, pageBytes: core.config.maxApplyingBytes };
  if (log.unstable.snapshot === null && log.hasUnapplied(isConfChangeEntry, range)) {
    core.logger.info(
      `[commit: ${log.committed}] deferred snapshot ${snapshotPosition(snapshot)}: a conf ` +
        "change is being applied",
    );
    return false;
  }
  log.restore(snapshot);
  core.tracker.install(EMPTY_CONFIGURATION, []);
  switchMembership(core, restoreMembership(confState, core.newMember()));
  core.logger.info(
    `[commit: ${log.committed}, lastindex: ${log.lastIndex()}, lastterm: ${log.lastTerm()}] ` +
      `restored snapshot ${snapshotPosition(snapshot)}`,
  );
  return true;
}

function acknowledge(core: Core, to: bigint, index: number): void {
  const response = createMessage(MessageType.MsgAppResp, to);
  response.index = index;
  core.send(response);
}
