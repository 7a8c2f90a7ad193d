/**
 * Recovers from a log that ends before the store's applied index. The store commits entries only after
 * the log has synced them, so the disk must have lost synced sectors, as some disks do on power
 * failure. The store is complete up to its applied index. A sole voter may continue from that
 * index, because no other member can have later entries. The log then restarts from a snapshot of
 * the store, so that the gap is never replicated.
 *
 * Recovery is rejected if there are other voters, because this member has also lost state that it
 * acknowledged to them. It is also rejected if the log is empty, because the real log is then
 * probably in another directory. With --force-new-cluster, the operator declares the missing data
 * permanently lost.
 */

import { CorruptionError } from "@kvorum/base";
import { raftpb } from "@kvorum/proto";
import type { Peer } from "@kvorum/raft";
import type { SnapshotFiles, Wal } from "@kvorum/storage";
import { encodeSnapshotTree, type Store } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";

/** Recovery advice for a store whose log is missing. */
export const LOST_LOG_ADVICE =
  "If the log is lost, remove this member from the cluster and add it again with an empty data " +
  "directory; if no other member is left, run 'kvorum repair', or start it once with --force-new-cluster";

/** The parts of an opened log that recovery uses or changes. */
export interface LogState {
  readonly memberId: bigint;
  readonly initialPeers: readonly Peer[] | null;
  readonly wal: Pick<Wal, "saveSnapshot" | "sync">;
  readonly snapshot: { readonly index: number; readonly term: number };
  readonly confState: raftpb.ConfState | null;
  readonly hardState: raftpb.HardState | null;
  readonly entries: readonly raftpb.Entry[];
}

/** @throws CorruptionError if the lost entries may have been acknowledged to other members. */
export function bridgeLostTail<Opened extends LogState>(
  opened: Opened,
  options: {
    readonly store: Pick<Store, "appliedIndex" | "appliedTerm" | "confState" | "members">;
    readonly snapshotFiles: Pick<SnapshotFiles, "save">;
    /** --force-new-cluster: the operator takes responsibility for the other members. */
    readonly isForced: boolean;
    readonly file: string;
    readonly logger: Pick<Logger, "warn">;
  },
): Opened {
  const { memberId, wal } = opened;
  const { store, snapshotFiles, isForced, file, logger } = options;
  const { appliedIndex: index, appliedTerm, members } = store;
  const lastIndex = opened.snapshot.index + opened.entries.length;
  if (index <= lastIndex) return opened;
  if (lastIndex === 0 && opened.hardState === null && !isForced) {
    throw new CorruptionError(
      `the database holds index ${index}, but its log is empty; does it have a separate directory ` +
        `(--wal-dir)? ${LOST_LOG_ADVICE}`,
      { file, offset: -1 },
    );
  }
  const stored = store.confState;
  const isAlone = stored !== null && stored.voters.length === 1 && stored.voters[0] === memberId;
  if (stored === null || !(isAlone || isForced)) {
    throw new CorruptionError(
      `the database holds index ${index}, but the log ends at ${lastIndex}: the disk has lost ` +
        "synced writes. Remove this member from the cluster and add it again with an empty " +
        "data directory; if no other member is left, run 'kvorum repair', or start it with --force-new-cluster",
      { file, offset: -1 },
    );
  }
  const before = opened.hardState ?? raftpb.createHardState();
  const term = Math.max(appliedTerm, 1);
  const confState = {
    ...raftpb.createConfState(),
    voters: [...stored.voters],
    learners: [...stored.learners],
  };
  const hardState = { ...before, term: Math.max(before.term, term), commit: index };
  const data = encodeSnapshotTree({
    members: members.list,
    removedIds: members.removedIds,
    clusterVersion: members.clusterVersion,
  });
  snapshotFiles.save({ data, metadata: { index, term, confState } });
  wal.saveSnapshot({ index, term, confState }, hardState);
  wal.sync();
  logger.warn("the disk has lost the end of the log; recovering from the database", {
    "log-index": lastIndex,
    "database-index": index,
  });
  // An empty log would otherwise bootstrap a cluster that already exists in the store.
  const initialPeers = null;
  return { ...opened, initialPeers, snapshot: { index, term }, confState, hardState, entries: [] };
}
