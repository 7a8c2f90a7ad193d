/**
 * Go etcd that is started on a Kvorum member's directory finds no `db`, creates an empty one, and
 * panics. An upgrade tool that then rolls back expects the member to start again.
 */

import { join } from "node:path";
import { CorruptionError, finishSteps } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import {
  BBOLT_FILE,
  BboltReader,
  type FileSystem,
  LockedLog,
  metaKeys,
  OFFLINE_GATE,
  readIdentity,
  readUint64,
  type SnapshotMarker,
  validateBbolt,
} from "@kvorum/storage";
import { repairReport } from "./long-steps.ts";
import type { PreparationTask } from "./preparation-task.ts";

/**
 * Renames a `db` next to Kvorum's store if it has no records and the WAL still continues that store.
 * Returns whether it did.
 * @throws StorageError `locked` if Go etcd is running.
 */
export async function setAsideEmptyGoDatabase(task: PreparationTask): Promise<boolean> {
  const { directory, environment } = task;
  const { fileSystem, logger } = environment;
  const path = join(directory.snapDirectory, BBOLT_FILE);
  if (!directory.hasWal || !isEmptyGoDatabase(fileSystem, path)) return false;
  {
    using log = LockedLog.open({
      fileSystem,
      directory: directory.walDirectory,
      onRepair: repairReport(logger),
    });
    if (!isOwnLog(task, log) || !hasEntry(log, await appliedMarker(task))) return false;
    fileSystem.rename({ from: path, to: `${path}.empty` });
    fileSystem.syncDirectory(directory.snapDirectory);
  }
  logger.warn("Go etcd was started on this data directory; set aside its empty database", {
    path,
    "renamed-to": `${path}.empty`,
  });
  return true;
}

/** Whether the file provably has no records. A corrupt file may have had some. */
export function isEmptyGoDatabase(fileSystem: FileSystem, path: string): boolean {
  using file = fileSystem.open(path, "read");
  try {
    const reader = new BboltReader(file);
    finishSteps(validateBbolt(reader));
    let isEmpty = true;
    for (const bucket of reader.buckets()) {
      reader.scan(bucket, new Uint8Array(0), () => {
        isEmpty = false;
        return false;
      });
    }
    return isEmpty;
  } catch (error) {
    if (error instanceof CorruptionError) return false;
    throw error;
  }
}

/** Releases before 0.5.0 wrote no identity file. */
function isOwnLog({ directory, environment }: PreparationTask, log: LockedLog): boolean {
  const identity = readIdentity(environment.fileSystem, directory.path);
  const { ClusterID, NodeID } = etcdserverpb.decodeMetadata(log.records.metadata);
  return identity === null || (identity.clusterId === ClusterID && identity.memberId === NodeID);
}

/** Whether the log has this entry at or after its last snapshot. */
function hasEntry(log: LockedLog, { index, term }: SnapshotMarker): boolean {
  const snapshot = log.records.snapshots.at(-1) ?? { index: 0, term: 0 };
  if (index <= snapshot.index) return index === snapshot.index && term === snapshot.term;
  return log.readFrom(snapshot).entries[index - snapshot.index - 1]?.Term === term;
}

async function appliedMarker({ directory, environment }: PreparationTask): Promise<SnapshotMarker> {
  const backend = environment.engine.open({
    logGate: OFFLINE_GATE,
    directory: directory.snapDirectory,
    onFailure: () => {},
  });
  try {
    const term = backend.get("meta", metaKeys.term);
    return { index: backend.durableAppliedIndex, term: term ? readUint64(term, 0) : 0 };
  } finally {
    await backend.close();
  }
}
