/**
 * Proposal handling on the leader: validation, the quota on the uncommitted tail, and conf change
 * checks. docs/spec/raft.md 12 and 13.5.
 */

import { AssertionError } from "@kvorum/base";
import { decodeConfChange, isConfChangeEntry } from "./confchange/conf-change.ts";
import type { Core } from "./core.ts";
import { hex, renderConfChange } from "./logging.ts";
import {
  type ConfChange,
  ConfChangeType,
  createEntry,
  type Entry,
  EntryType,
  NONE,
} from "./messages.ts";
import { broadcastAppend } from "./sending.ts";
import { renderConfiguration } from "./tracker/configuration.ts";

/**
 * Appends entries on the leader and broadcasts them. The entries must not be shared, because their
 * term and index are set in place. Returns false if the proposal is dropped.
 */
export function proposeEntries(core: Core, entries: Entry[]): boolean {
  if (entries.length === 0) throw new AssertionError("a proposal without entries");
  // A removed leader must not append entries.
  if (core.tracker.self === null) return false;
  if (core.leadTransferee !== NONE) {
    core.logger.debug(
      `[term ${core.term}] transfer leadership to ${hex(core.leadTransferee)} is in progress; ` +
        "dropping proposal",
    );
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
  const change = decodeConfChange(entries[position]!);
  const reason = rejectionReason(core, change);
  if (reason === null) {
    core.pendingConfIndex = core.log.lastIndex() + position + 1;
    return;
  }
  core.logger.info(
    `ignoring conf change ${renderConfChange(change)} at config ` +
      `${renderConfiguration(core.tracker.configuration)}: ${reason}`,
  );
  entries[position] = createEntry(EntryType.EntryNormal, null);
}

function rejectionReason(core: Core, change: ConfChange): string | null {
  const { applied } = core.log;
  if (core.pendingConfIndex > applied) {
    return `possible unapplied conf change at index ${core.pendingConfIndex} (applied to ${applied})`;
  }
  return removesAllVoters(core, change) ? "it would remove all voters" : null;
}

/**
 * Whether the change would remove or demote every voter. No quorum would then be possible, and no member
 * could apply the change.
 */
function removesAllVoters({ tracker }: Core, { type, nodeId }: ConfChange): boolean {
  if (type === ConfChangeType.ConfChangeAddNode || type === ConfChangeType.ConfChangeUpdateNode) {
    return false;
  }
  return tracker.configuration.voters.every((id) => id === nodeId);
}
