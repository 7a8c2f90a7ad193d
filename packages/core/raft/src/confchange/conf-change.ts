/**
 * Configuration changes in proposals and entries. Like etcd, a cluster changes one member at a time
 * and never uses ConfChangeV2. docs/spec/raft.md 13.3.
 */

import { AssertionError } from "@kvorum/base";
import { DecodeError, raftpb } from "@kvorum/proto";
import { type ConfChange, createEntry, type Entry, EntryType } from "../messages.ts";

/** Returns the entry that proposes a change. */
export function encodeConfChange(change: ConfChange): Entry {
  return createEntry(EntryType.EntryConfChange, raftpb.encodeConfChange(change));
}

export function isConfChangeEntry(entry: Entry): boolean {
  return entry.Type === EntryType.EntryConfChange;
}

/**
 * Decodes an entry that isConfChangeEntry() accepts. Throws an AssertionError if the data is
 * corrupt.
 */
export function decodeConfChange(entry: Entry): ConfChange {
  const data = entry.Data ?? new Uint8Array(0);
  try {
    return raftpb.decodeConfChange(data);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw new AssertionError(
      `entry ${entry.Term}/${entry.Index} holds no conf change: ${error.message}`,
    );
  }
}
