/**
 * --force-new-cluster: the member continues alone with every entry in its log, because the lost leader
 * may have acknowledged entries that this member does not know to be committed. It appends entries
 * that remove all other members, and marks the log committed without a quorum. Only an operator may
 * request this, because entries that only the other members had are lost. The member and cluster IDs
 * are kept, and the removed members can never rejoin. docs/spec/apply.md 9.1.
 */

import { raftpb } from "@kvorum/proto";
import { encodeConfChangeContext } from "@kvorum/store";

/** The log as read from disk, beginning after the snapshot that it starts from. */
export interface ForcedInput {
  readonly memberId: bigint;
  /** The configuration at `consistentIndex`, or null if no entry has been applied. */
  readonly confState: Pick<raftpb.ConfState, "voters" | "learners"> | null;
  readonly snapshotIndex: number;
  /** Null if no hard state was ever persisted. */
  readonly hardState: raftpb.HardState | null;
  /** The log entries in ascending order, starting at `snapshotIndex` + 1. */
  readonly entries: readonly raftpb.Entry[];
  /** The applied index of the store. */
  readonly consistentIndex: number;
}

export interface ForcedLog {
  /** The new hard state, in which all of `entries` are committed. */
  readonly hardState: raftpb.HardState;
  /** The whole log, including the new entries. */
  readonly entries: readonly raftpb.Entry[];
  /** The entries to write to the log. They replace any existing entries at their indices. */
  readonly appended: readonly raftpb.Entry[];
  /** The number of entries that were not known to be committed. */
  readonly uncommittedCount: number;
  readonly removedIds: readonly bigint[];
}

/** Peer URL used if this member is missing from its own configuration. */
const DEFAULT_PEER_URL = "http://localhost:2380";

const { ConfChangeAddNode, ConfChangeAddLearnerNode, ConfChangeRemoveNode } = raftpb.ConfChangeType;

/** Computes the new log. Pure; `writeForcedLog` persists the result. */
export function forceNewCluster(input: ForcedInput): ForcedLog {
  const { memberId, snapshotIndex, consistentIndex } = input;
  const before = input.hardState ?? raftpb.createHardState();
  const lastIndex = snapshotIndex + input.entries.length;
  const commit = Math.min(Math.max(before.commit, consistentIndex, snapshotIndex), lastIndex);
  // Other membership changes stay, because the appended entries undo them. Replacing an entry rewrites
  // all later ones, which a power failure could then lose.
  const removesSelf = ({ Index, Type, Data }: raftpb.Entry): boolean => {
    if (Index <= commit || Type !== raftpb.EntryType.EntryConfChange || Data === null) return false;
    const { type, nodeId } = raftpb.decodeConfChange(Data);
    return type === ConfChangeRemoveNode && nodeId === memberId;
  };
  const kept = input.entries.map((entry) =>
    removesSelf(entry) ? { ...entry, Type: raftpb.EntryType.EntryNormal, Data: null } : entry,
  );
  const firstReplaced = input.entries.findIndex(removesSelf);
  const { ids, learners } = configurationOf({ ...input, entries: kept });
  const term = Math.max(before.term, kept[kept.length - 1]?.Term ?? 0, 1);
  const changes: raftpb.ConfChange[] = [];
  if (!ids.includes(memberId) || learners.has(memberId)) {
    changes.push({
      id: 0n,
      type: ConfChangeAddNode,
      nodeId: memberId,
      context: ownContext(memberId, learners.has(memberId)),
    });
  }
  const removedIds = ids.filter((id) => id !== memberId);
  for (const nodeId of removedIds) {
    changes.push({ id: 0n, type: ConfChangeRemoveNode, nodeId, context: null });
  }
  const added = changes.map((change, i) => ({
    Type: raftpb.EntryType.EntryConfChange,
    Term: term,
    Index: lastIndex + 1 + i,
    Data: raftpb.encodeConfChange(change),
  }));
  return {
    hardState: { ...before, term, commit: lastIndex + added.length },
    entries: [...kept, ...added],
    appended: firstReplaced < 0 ? added : [...kept.slice(firstReplaced), ...added],
    uncommittedCount: lastIndex - commit,
    removedIds,
  };
}

/** Returns the IDs of all voters and learners at the end of the log, in ascending order. */
export function configurationOf(input: ForcedInput): {
  readonly ids: readonly bigint[];
  readonly learners: ReadonlySet<bigint>;
} {
  const learners = new Set(input.confState?.learners ?? []);
  const ids = new Set([...(input.confState?.voters ?? []), ...learners]);
  for (const entry of input.entries) {
    // The store may have rejected an applied change.
    if (input.confState !== null && entry.Index <= input.consistentIndex) continue;
    if (entry.Type !== raftpb.EntryType.EntryConfChange || entry.Data === null) continue;
    const { type, nodeId } = raftpb.decodeConfChange(entry.Data);
    if (type === ConfChangeRemoveNode) ids.delete(nodeId);
    else if (type === ConfChangeAddNode || type === ConfChangeAddLearnerNode) ids.add(nodeId);
    else continue;
    if (type === ConfChangeAddLearnerNode) learners.add(nodeId);
    else learners.delete(nodeId);
  }
  return { ids: [...ids].sort((a, b) => (a < b ? -1 : 1)), learners };
}

/**
 * Returns the ConfChange context that adds this member if it is missing, or promotes it if it is a
 * learner. A lone learner cannot become leader.
 */
function ownContext(id: bigint, isLearner: boolean): Uint8Array {
  const peerUrls = isLearner ? [] : [DEFAULT_PEER_URL];
  const member = { id, name: "", peerUrls, clientUrls: [], isLearner: false };
  return encodeConfChangeContext({ member, isPromote: isLearner });
}

/** The subset of the WAL that `writeForcedLog` needs. */
export interface ForcedLogWriter {
  append(batch: { entries: readonly raftpb.Entry[]; hardState: raftpb.HardState | null }): void;
  sync(): void;
}

/**
 * Writes and syncs the new entries. After a crash before the sync, the next startup with
 * --force-new-cluster appends those that are missing.
 */
export function writeForcedLog(wal: ForcedLogWriter, forced: ForcedLog): void {
  wal.append({ entries: forced.appended, hardState: forced.hardState });
  wal.sync();
}
