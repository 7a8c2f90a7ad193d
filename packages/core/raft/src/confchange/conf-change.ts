/**
 * Configuration changes in proposals and entries. Handles the older single-change format
 * (ConfChange) and the newer list format (ConfChangeV2) uniformly. docs/spec/raft.md 13.3 and 13.4.
 */

import { AssertionError } from "@kvorum/base";
import { DecodeError, raftpb } from "@kvorum/proto";
import {
  type ConfChange,
  ConfChangeTransition,
  type ConfChangeV2,
  createEntry,
  type Entry,
  EntryType,
} from "../messages.ts";

/** A change in either format. Only ConfChangeV2 has `changes`. */
export type AnyConfChange = ConfChange | ConfChangeV2;

/** How a change is carried out. */
export type ChangeKind =
  | { readonly kind: "simple" }
  | { readonly kind: "enter-joint"; readonly autoLeave: boolean }
  | { readonly kind: "leave-joint" };

/** Converts a change to ConfChangeV2. */
export function toConfChangeV2(change: AnyConfChange): ConfChangeV2 {
  if ("changes" in change) return change;
  return {
    transition: ConfChangeTransition.ConfChangeTransitionAuto,
    changes: [{ type: change.type, nodeId: change.nodeId }],
    context: change.context,
  };
}

/** Classifies a change. Throws an AssertionError for an unknown transition. */
export function changeKind(change: ConfChangeV2): ChangeKind {
  const { transition, changes } = change;
  if (transition === ConfChangeTransition.ConfChangeTransitionAuto) {
    if (changes.length === 0) return { kind: "leave-joint" };
    return changes.length > 1 ? { kind: "enter-joint", autoLeave: true } : { kind: "simple" };
  }
  switch (transition) {
    case ConfChangeTransition.ConfChangeTransitionJointImplicit:
      return { kind: "enter-joint", autoLeave: true };
    case ConfChangeTransition.ConfChangeTransitionJointExplicit:
      return { kind: "enter-joint", autoLeave: false };
    default:
      throw new AssertionError(`unknown conf change transition ${transition}`);
  }
}

/**
 * Returns the entry that proposes a change. The older ConfChange format uses the older entry type.
 */
export function encodeConfChange(change: AnyConfChange): Entry {
  if ("changes" in change) {
    return createEntry(EntryType.EntryConfChangeV2, raftpb.encodeConfChangeV2(change));
  }
  return createEntry(EntryType.EntryConfChange, raftpb.encodeConfChange(change));
}

/** Returns the empty entry that a leader proposes to leave a joint configuration. */
export function leaveJointEntry(): Entry {
  return createEntry(EntryType.EntryConfChangeV2, null);
}

export function isConfChangeEntry(entry: Entry): boolean {
  return entry.Type === EntryType.EntryConfChange || entry.Type === EntryType.EntryConfChangeV2;
}

/**
 * Decodes an entry that isConfChangeEntry() accepts. Throws an AssertionError if the data is
 * corrupt.
 */
export function decodeConfChange(entry: Entry): AnyConfChange {
  const data = entry.Data ?? new Uint8Array(0);
  try {
    return entry.Type === EntryType.EntryConfChange
      ? raftpb.decodeConfChange(data)
      : raftpb.decodeConfChangeV2(data);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw new AssertionError(
      `entry ${entry.Term}/${entry.Index} holds no conf change: ${error.message}`,
    );
  }
}
