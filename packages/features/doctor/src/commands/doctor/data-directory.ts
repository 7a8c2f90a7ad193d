/** Examines the data directory of a stopped Kvorum or Go member, without changing it. */

import { CorruptionError } from "@kvorum/base";
import { CommandError } from "@kvorum/command-kit";
import { examine, RunningMemberError, StoppedFiles } from "@kvorum/offline";
import { NodeFileSystem, StorageError } from "@kvorum/storage";
import type { DataDirectoryEvidence } from "../../evidence/evidence.ts";

export async function examineDataDirectory(
  path: string,
  separateWal: string,
): Promise<DataDirectoryEvidence> {
  const fileSystem = new NodeFileSystem();
  using files = new StoppedFiles(path, separateWal, fileSystem);
  const { layout } = files;
  const availableBytes = fileSystem.freeBytes(path);
  const evidence = {
    path,
    problem: null,
    clusterId: null,
    memberId: null,
    storeBytes: null,
    availableBytes: Number.isFinite(availableBytes) ? availableBytes : null,
  };
  const failed = (kind: "empty" | "corrupt" | "two-stores" | "unreadable", message: string) => ({
    ...evidence,
    problem: { kind, message },
  });
  try {
    files.lock();
    if (!files.hasWal) return failed("empty", `There is no WAL in ${layout.walDirectory}`);
    const { damage, identity, suspicion, conflict } = await examine(files);
    if (damage[0] !== undefined) return failed("corrupt", damage[0]);
    if (conflict !== null) return failed("two-stores", conflict);
    const store = files.format === "go" ? layout.bboltFile : layout.lmdbFile;
    return {
      ...evidence,
      problem: suspicion === null ? null : { kind: "outdated", message: suspicion },
      clusterId: identity!.clusterId.toString(16),
      memberId: identity!.memberId.toString(16),
      storeBytes: fileSystem.status(store)?.sizeBytes ?? null,
    };
  } catch (error) {
    if (error instanceof RunningMemberError)
      return failed("unreadable", "a member is running on it");
    if (error instanceof CorruptionError || error instanceof CommandError)
      return failed("corrupt", error.message);
    if (error instanceof StorageError) return failed("unreadable", error.message);
    throw error;
  }
}
