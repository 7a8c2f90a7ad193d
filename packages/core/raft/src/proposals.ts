/**
 * Proposal handling on the leader: validation, the quota on the uncommitted tail, and conf change
 * checks. docs/spec/raft.md 12 and 13.5.
 */

import { AssertionError } from "@kvorum/base";
import {
  changeKind,
  decodeConfChange,
  isConfChangeEntry,
  toConfChangeV2,
} from "./confchange/conf-change.ts";
import type { Core } from "./core.ts";
import {
  ConfChangeType,
  type ConfChangeV2,
  createEntry,
  type Entry,
  EntryType,
  NONE,
} from "./messages.ts";
import { broadcastAppend } from "./sending.ts";
import { isJoint } from "./tracker/configuration.ts";

/**
 * Appends entries on the leader and broadcasts them. The entries must not be shared, because their
 * term and index are set in place. Returns false if the proposal is dropped.
 */
export function proposeEntries(core: Core, entries: Entry[]): boolean {
  if (entries.length === 0) throw new AssertionError("a proposal without entries");
  // A removed leader must not append entries.
  if (core.tracker.self === null) return false;
  if (core.leadTransferee !== NONE) {
    core.events.event({
      kind: "proposal-during-transfer",
      id: core.id,
      term: core.term,
      transferee: core.leadTransferee,
    });
    return false;
  }
  for (let i = 0; i < entries.length; i++) {
    if (isConfChangeEntry(entries[i]!)) guardConfChange(core, entries, i);
  }
  if (!core.appendEntries(entries)) return false;
  broadcastAppend(core);
  return true;
}

/** Replaces a conf change with an empty entry if the change is not currently allowed. */
function guardConfChange(core: Core, entries: Entry[], position: number): void {
  const change = toConfChangeV2(decodeConfChange(entries[position]!));
  changeKind(change); // An unknown transition must not enter the log.
  const reason = core.config.disableConfChangeValidation ? null : rejectionReason(core, change);
  if (reason === null) {
    core.pendingConfIndex = core.log.lastIndex() + position + 1;
    return;
  }
  core.events.event({
    kind: "conf-change-rejected",
    id: core.id,
    change,
    configuration: core.tracker.configuration,
    reason,
  });
  entries[position] = createEntry(EntryType.EntryNormal, null);
}

function rejectionReason(core: Core, change: ConfChangeV2): string | null {
  const { applied } = core.log;
  if (core.pendingConfIndex > applied) {
    return `possible unapplied conf change at index ${core.pendingConfIndex} (applied to ${applied})`;
  }
  if (isJoint(core.tracker.configuration)) {
    // Upstream accepts an empty change that requests a joint configuration, and then crashes.
    const isLeaving = changeKind(change).kind === "leave-joint";
    return isLeaving ? null : "must transition out of joint config first";
  }
  if (change.changes.length === 0) return "not in joint state; refusing empty conf change";
  return removesAllVoters(core, change) ? "it would remove all voters" : null;
}

/**
 * Whether the change would remove or demote every voter. No quorum would then be possible, and no member
 * could apply the change.
 */
function removesAllVoters({ tracker }: Core, { changes }: ConfChangeV2): boolean {
  const voters = new Set(tracker.configuration.voters);
  for (const { type, nodeId } of changes) {
    // Ignore operations without a node ID, because they are skipped when the change is applied.
    if (nodeId === NONE || type === ConfChangeType.ConfChangeUpdateNode) continue;
    if (type === ConfChangeType.ConfChangeAddNode) voters.add(nodeId);
    else voters.delete(nodeId);
  }
  return voters.size === 0;
}
