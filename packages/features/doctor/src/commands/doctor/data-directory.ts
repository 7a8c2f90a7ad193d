/** Examines the data directory of a stopped Kvorum or Go member, without changing it. */

import { join } from "node:path";
import { CorruptionError } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import {
  BBOLT_FILE,
  checkLmdbFile,
  LMDB_FILE,
  LockedLog,
  NodeFileSystem,
  StorageError,
  Wal,
} from "@kvorum/storage";
import type { DataDirectoryEvidence } from "../../evidence/evidence.ts";

export function examineDataDirectory(path: string, walDirectory: string): DataDirectoryEvidence {
  const fileSystem = new NodeFileSystem();
  const directory = walDirectory || join(path, "member", "wal");
  const availableBytes = fileSystem.freeBytes(path);
  const evidence = {
    path,
    problem: null,
    clusterId: null,
    memberId: null,
    storeBytes: null,
    availableBytes: Number.isFinite(availableBytes) ? availableBytes : null,
  };
  try {
    if (!Wal.exists({ fileSystem, directory })) {
      return {
        ...evidence,
        problem: { kind: "empty", message: `There is no WAL in ${directory}` },
      };
    }
    const log = LockedLog.open({ fileSystem, directory, mayRepair: false });
    log.close();
    const { ClusterID, NodeID } = etcdserverpb.decodeMetadata(log.records.metadata);
    const store = (name: string) => fileSystem.status(join(path, "member", "snap", name));
    const file = join(path, "member", "snap", LMDB_FILE);
    if (store(LMDB_FILE)?.sizeBytes) checkLmdbFile(fileSystem, file, "data");
    else if (store(BBOLT_FILE) === null)
      throw new CorruptionError("the store is missing", { file, offset: -1 });
    return {
      ...evidence,
      clusterId: ClusterID.toString(16),
      memberId: NodeID.toString(16),
      storeBytes: (store(LMDB_FILE) ?? store(BBOLT_FILE))?.sizeBytes ?? null,
    };
  } catch (error) {
    if (error instanceof CorruptionError) {
      return { ...evidence, problem: { kind: "corrupt", message: error.message } };
    }
    if (!(error instanceof StorageError)) throw error;
    const message = error.code === "locked" ? "a member is running on it" : error.message;
    return { ...evidence, problem: { kind: "unreadable", message } };
  }
}
