/**
 * Prepares a data directory before the member opens it: imports a Go member's database
 * (go-take-over.ts), installs a database received from the leader (received-database.ts), or
 * completes an interrupted recovery (recovery.ts).
 *
 * A store without its log is rejected, because a new log would start a divergent history.
 *
 * A crash leaves the directory either unchanged or fully prepared.
 */

import { join } from "node:path";
import {
  checkLmdbFile,
  type DataDirectory,
  LMDB_FILE,
  openDataDirectory,
  SnapshotFiles,
  StorageError,
} from "@kvorum/storage";
import type { MemberDirectories } from "../common/member-options.ts";
import { setAsideEmptyGoDatabase } from "./empty-go-database.ts";
import { takeOverGoMember } from "./go-take-over.ts";
import { LOST_LOG_ADVICE } from "./lost-tail.ts";
import type {
  ImportedIndex,
  PreparationEnvironment,
  PreparationSettings,
} from "./preparation-task.ts";
import { installReceived } from "./received-database.ts";
import { recover } from "./recovery.ts";
import { RecoveryIntentFile } from "./recovery-intent.ts";

export interface PreparedData {
  /** Set if this call imported a Go member's database. */
  readonly takenOver: ImportedIndex | null;
  /** Set if this call installed a database received from the leader. */
  readonly installed: { readonly snapshotIndex: number } | null;
}

/**
 * Prepares the data directory. Must resolve before the directory is opened. Holds the directory's
 * lock while it runs.
 * @throws StorageError, CorruptionError naming the file.
 */
export async function prepareData(
  settings: PreparationSettings,
  places: MemberDirectories,
  environment: PreparationEnvironment,
): Promise<PreparedData> {
  const { fileSystem, logger } = environment;
  const directory = openDataDirectory({
    fileSystem,
    path: places.dataDir,
    ...(places.walDir === null ? {} : { walDirectory: places.walDir }),
  });
  try {
    const snapshotFiles = new SnapshotFiles({
      fileSystem,
      directory: directory.snapDirectory,
      onBroken: ({ path, reason }) =>
        logger.warn("renamed a corrupt snapshot file", { path, reason }),
    });
    const task = { directory, snapshotFiles, settings, environment };
    const hasGoDatabase =
      directory.stores === "bbolt" ||
      (directory.stores === "both" && !(await setAsideEmptyGoDatabase(task)));
    if (hasGoDatabase) {
      return { takenOver: await takeOverGoMember(task), installed: null };
    }
    if (directory.stores === "lmdb" && !directory.hasWal && !settings.forceNewCluster) {
      // If the store is also corrupt, report that first.
      checkLmdbFile(fileSystem, join(directory.snapDirectory, LMDB_FILE), "directory");
      throw missingLog(directory);
    }
    const intent = new RecoveryIntentFile(fileSystem, directory.snapDirectory).read();
    if (intent !== null) {
      await recover(task, intent);
      logger.warn("completed an interrupted recovery; this member is now the only voter");
    }
    return { takenOver: null, installed: await installReceived(task) };
  } finally {
    directory.release();
  }
}

function missingLog({ snapDirectory, walDirectory }: DataDirectory): StorageError {
  return new StorageError("unusable", {
    action: "start from the store",
    path: join(snapDirectory, LMDB_FILE),
    cause: new Error(
      `no WAL found in ${walDirectory}; does it have a separate directory (--wal-dir)? ` +
        LOST_LOG_ADVICE,
    ),
  });
}
