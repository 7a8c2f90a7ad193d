/**
 * Reconstructs the membership, raft configuration and v2 store at an index from a snapshot and the
 * log after it. Go etcd 3.4 and 3.5 have no other reliable copy: their database records may be
 * stale or ahead of the keys. docs/spec/disk-format.md 2.1; docs/spec/apply.md 3 and 4.1.
 *
 * Configuration changes are accepted or rejected by the same code that apply uses.
 */

import { AssertionError } from "@kvorum/base";
import { DecodeError, raftpb } from "@kvorum/proto";
import { MemoryBackend } from "@kvorum/storage";
import {
  ClusterChanges,
  decodeV2Request,
  EntryParser,
  Keyspace,
  type KeyspaceImage,
  KeyspaceRecords,
  Members,
  type MembershipState,
  readKeyspaceImage,
  type StoredConfState,
  writeKeyspaceImage,
} from "@kvorum/store";

export interface MembershipAt {
  readonly membership: MembershipState;
  readonly confState: StoredConfState;
  /** The v2 store. */
  readonly keyspace: KeyspaceImage;
}

/** An entry that no member of this version can apply. */
export class UnsupportedEntry extends Error {
  override readonly name = "UnsupportedEntry";
  readonly index: number;

  constructor(index: number, reason: string) {
    super(`entry ${index}: ${reason}`);
    this.index = index;
  }
}

const { EntryConfChange, EntryNormal } = raftpb.EntryType;
const { ConfChangeAddNode, ConfChangeAddLearnerNode, ConfChangeRemoveNode } = raftpb.ConfChangeType;

/**
 * Returns the state at `index`. Validates all entries, including those after `index`.
 * @throws UnsupportedEntry on joint changes and on data that is not a valid request;
 *   CorruptionError on an unreadable configuration change.
 */
export function replayMembership(options: {
  /** The state in the snapshot that precedes `entries`. */
  readonly start: MembershipAt;
  readonly entries: Iterable<raftpb.Entry>;
  readonly index: number;
  readonly maxLearners: number;
}): MembershipAt {
  const { start, entries, index, maxLearners } = options;
  const backend = new MemoryBackend();
  const members = new Members({ backend, maxLearners });
  members.replace(start.membership);
  writeKeyspaceImage(backend, start.keyspace);
  const keyspace = new Keyspace(new KeyspaceRecords(backend, { isNew: false }));
  const cluster = new ClusterChanges({ members, keyspace });
  const voters = new Set(start.confState.voters);
  const learners = new Set(start.confState.learners);
  const parser = new EntryParser();
  const unsupported = (entry: raftpb.Entry, reason: string): UnsupportedEntry =>
    new UnsupportedEntry(entry.Index, reason);
  for (const entry of entries) {
    if (entry.Type !== EntryNormal && entry.Type !== EntryConfChange) {
      throw unsupported(entry, `it has type ${entry.Type}`);
    }
    if (entry.Data === null || entry.Data.length === 0) continue;
    const isWanted = entry.Index <= index;
    try {
      if (entry.Type === EntryConfChange) {
        if (isWanted) changeConfiguration(entry.Data);
        continue;
      }
      parser.parse(entry.Data);
      if (parser.isV2) {
        const { command } = decodeV2Request(entry.Data);
        if (isWanted) cluster.applyV2(command, entry.Index);
      } else if (isWanted) cluster.applySetter(parser.field, parser.body);
    } catch (error) {
      const isUnreadable =
        error instanceof DecodeError ||
        error instanceof AssertionError ||
        error instanceof SyntaxError;
      throw isUnreadable ? unsupported(entry, error.message) : error;
    }
  }
  const { list, removedIds, clusterVersion } = members;
  return {
    membership: { members: list, removedIds, clusterVersion },
    confState: { voters: ascending(voters), learners: ascending(learners) },
    keyspace: readKeyspaceImage(backend),
  };

  function changeConfiguration(data: Uint8Array): void {
    const change = raftpb.decodeConfChange(data);
    if (cluster.changeConfiguration(change) !== null) return;
    const { type, nodeId } = change;
    if (type === ConfChangeRemoveNode) voters.delete(nodeId);
    if (type === ConfChangeRemoveNode || type === ConfChangeAddNode) learners.delete(nodeId);
    if (type === ConfChangeAddNode) voters.add(nodeId);
    if (type === ConfChangeAddLearnerNode) learners.add(nodeId);
  }
}

function ascending(ids: ReadonlySet<bigint>): bigint[] {
  return [...ids].sort((a, b) => (a < b ? -1 : 1));
}
