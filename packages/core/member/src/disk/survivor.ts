/** Reads what a stopped member holds, to decide whether a cluster should be recovered from it. */

import { etcdserverpb, raftpb } from "@kvorum/proto";
import {
  type BackendView,
  LockedLog,
  type LogContents,
  metaKeys,
  readUint64,
  type SnapshotMarker,
} from "@kvorum/storage";
import { decodeConfChangeContext, type Member, readMembership } from "@kvorum/store";

export interface Survivor {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** The last entry that the member holds, committed or not. */
  readonly last: SnapshotMarker;
  readonly committedIndex: number;
  /** The highest term that the member has seen. */
  readonly term: number;
  /** The stored members. Those that only unapplied entries add are included as learners. */
  readonly members: readonly Member[];
  readonly clusterVersion: string | null;
}

type LogLocation = Pick<Parameters<typeof LockedLog.open>[0], "fileSystem" | "directory">;

/**
 * Changes nothing, except that it repairs a torn last record as a startup would.
 * @throws StorageError `locked` if the member is running; CorruptionError.
 */
export function readSurvivor(wal: LogLocation, store: Pick<BackendView, "get" | "scan">): Survivor {
  const { entries, hardState, metadata, start } = readLogTail(wal);
  const counter = (key: Uint8Array): number => {
    const bytes = store.get("meta", key);
    return bytes === undefined ? 0 : readUint64(bytes, 0);
  };
  const applied = { index: counter(metaKeys.consistentIndex), term: counter(metaKeys.term) };
  const entry = entries.at(-1);
  const logged = entry === undefined ? start : { index: entry.Index, term: entry.Term };
  // The store is ahead of the log if the disk has lost synced writes.
  const last = applied.index > logged.index ? applied : logged;

  const stored = readMembership(store);
  const members = new Map(stored.members.map((member) => [member.id, member]));
  for (const member of addedMembers(entries.filter(({ Index }) => Index > applied.index))) {
    if (!members.has(member.id)) members.set(member.id, { ...member, isLearner: true });
  }
  const { ClusterID, NodeID } = etcdserverpb.decodeMetadata(metadata);
  return {
    clusterId: ClusterID,
    memberId: NodeID,
    last,
    committedIndex: Math.max(hardState?.commit ?? 0, applied.index),
    term: Math.max(hardState?.term ?? 0, last.term),
    members: [...members.values()],
    clusterVersion: stored.clusterVersion,
  };
}

/** Reads all entries after the log's newest snapshot, including the uncommitted ones. */
export function readLogTail(wal: LogLocation): LogContents & { readonly start: SnapshotMarker } {
  using log = LockedLog.open(wal);
  const { index = 0, term = 0 } = log.records.snapshots.at(-1) ?? {};
  const start = { index, term };
  return { ...log.readFrom(start), start };
}

function* addedMembers(entries: readonly raftpb.Entry[]): Generator<Member> {
  const { ConfChangeAddNode, ConfChangeAddLearnerNode } = raftpb.ConfChangeType;
  for (const { Type, Data } of entries) {
    if (Type !== raftpb.EntryType.EntryConfChange || Data === null) continue;
    const { type, context } = raftpb.decodeConfChange(Data);
    const isAddition = type === ConfChangeAddNode || type === ConfChangeAddLearnerNode;
    if (isAddition && context !== null) yield decodeConfChangeContext(context).member;
  }
}
