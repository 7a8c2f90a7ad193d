/** The files of a member that has its IDs, and is waiting for a leader's snapshot. */

import { join } from "node:path";
import { CorruptionError, finishSteps } from "@kvorum/base";
import { DecodeError, etcdserverpb, raftpb } from "@kvorum/proto";
import {
  dataLayout,
  type FileSystem,
  LogSurvey,
  type MemberIdentity,
  StorageError,
  Wal,
} from "@kvorum/storage";
import type { Destination } from "../restore/member-settings.ts";
import { isEmptyLog } from "../restore/replaced-data.ts";

type Directories = Pick<Destination, "dataDirectory" | "walDirectory">;

export function writeEmptyMember(
  fileSystem: FileSystem,
  { dataDirectory, walDirectory }: Directories,
  { clusterId, memberId }: MemberIdentity,
): void {
  const directory = dataLayout(dataDirectory, walDirectory ?? "").walDirectory;
  const member = join(dataDirectory, "member");
  fileSystem.makeDirectory(join(member, "snap"));
  const metadata = etcdserverpb.encodeMetadata({ NodeID: memberId, ClusterID: clusterId });
  const wal = Wal.create({ fileSystem, directory, metadata });
  try {
    // A WAL without a hard state would be treated as an interrupted bootstrap.
    wal.append({ entries: [], hardState: { ...raftpb.createHardState(), term: 1 } });
    wal.sync();
  } finally {
    wal.close();
  }
  fileSystem.syncDirectory(member);
}

/**
 * Classifies the WAL that the member would start with. It is `other` if it is missing, is unreadable or
 * has other IDs, `empty` if it has only a hard state, and `used` if it may have more.
 */
export function inspectLog(
  { fileSystem, dataDirectory, walDirectory }: Omit<Destination, "release">,
  identity: MemberIdentity,
): "other" | "empty" | "used" {
  const directory = dataLayout(dataDirectory, walDirectory ?? "").walDirectory;
  let log: LogSurvey;
  let metadata: etcdserverpb.Metadata;
  try {
    log = finishSteps(LogSurvey.read({ fileSystem, directory }));
    if (log.metadata === null) return "other";
    metadata = etcdserverpb.decodeMetadata(log.metadata);
  } catch (error) {
    // Broken data is the usual reason for a restore. `inspectReplacedData` warns about it.
    if ([StorageError, CorruptionError, DecodeError].some((kind) => error instanceof kind))
      return "other";
    throw error;
  }
  const { ClusterID: clusterId, NodeID: memberId } = metadata;
  if (!isSameMember({ clusterId, memberId }, identity)) return "other";
  if (!isEmptyLog(log)) return "used";
  // Without a hard state, the member has never voted, and would try to bootstrap a cluster.
  return log.hardState === null ? "other" : "empty";
}

export function isSameMember(found: MemberIdentity | null, wanted: MemberIdentity): boolean {
  return found?.clusterId === wanted.clusterId && found.memberId === wanted.memberId;
}
