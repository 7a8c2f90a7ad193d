/**
 * Finishes installing a database that was received from the leader. This is needed if the member
 * crashed after it recorded the snapshot in its log but before it installed the database. See
 * docs/spec/apply.md 9.
 */

import { CorruptionError } from "@kvorum/base";
import type { raftpb } from "@kvorum/proto";
import {
  type Backend,
  type BuiltStore,
  metaKeys,
  OFFLINE_GATE,
  readUint64,
  type StartSnapshot,
} from "@kvorum/storage";
import { encodeConfState, Members, writeKeyspaceImage } from "@kvorum/store";
import { openVerifiedBackend, verifyLog } from "./long-steps.ts";
import { type PreparationTask, storedConfState, treeOf } from "./preparation-task.ts";

/** Installs a pending received database. Returns null if there was none. */
export async function installReceived(
  task: PreparationTask,
): Promise<{ readonly snapshotIndex: number } | null> {
  const { directory, snapshotFiles, environment } = task;
  if (!directory.hasWal || snapshotFiles.databases().length === 0) return null;
  const start = await verifyLog(directory, snapshotFiles, environment);
  let failure: unknown = null;
  const backend = await openVerifiedBackend(directory, environment, {
    logGate: OFFLINE_GATE,
    onFailure: (error) => {
      failure ??= error;
    },
  });
  let path: string | null;
  try {
    path = await replaceOlder(backend, start, task);
  } finally {
    await backend.close();
  }
  if (failure !== null) throw failure;
  snapshotFiles.removeDatabasesBelow(Number.POSITIVE_INFINITY);
  if (path === null) return null;
  const { index } = start.marker;
  environment.logger.info("completed a snapshot installation that a crash interrupted", {
    path,
    "snapshot-index": index,
  });
  return { snapshotIndex: index };
}

/**
 * Replaces the store with the database that was received for the snapshot. Returns the path of that
 * database, or null if no replacement is needed.
 */
async function replaceOlder(
  backend: Backend,
  start: StartSnapshot,
  task: PreparationTask,
): Promise<string | null> {
  const { directory, snapshotFiles, environment } = task;
  const { fileSystem, engine } = environment;
  const { marker, confState } = start;
  const stored = backend.get("meta", metaKeys.consistentIndex);
  const appliedIndex = stored === undefined ? 0 : readUint64(stored, 0);
  // If the indexes are equal, the store was already swapped in, but the writes that follow the swap
  // may not have been durable.
  if (confState === null || appliedIndex > marker.index) return null;
  const copyPath = snapshotFiles.copyPath(marker.index);
  if (engine.copies !== undefined && fileSystem.status(copyPath) !== null) {
    const copy = await engine.copies.take({ path: copyPath, directory: directory.snapDirectory });
    if (copy.appliedIndex !== marker.index) {
      throw wrongIndex(copyPath, copy.appliedIndex, marker.index);
    }
    await replace(backend, copy);
    return copyPath;
  }
  const path = snapshotFiles.databasePath(marker.index);
  if (fileSystem.status(path) === null) return null;
  snapshotFiles.checkDatabase(path);
  const built = await buildStore(path, { ...start, confState }, task);
  await replace(backend, built);
  built.discard();
  return path;
}

/** Builds a Kvorum store from the bbolt file at `path`, with the snapshot file's membership. */
function buildStore(
  path: string,
  { marker, confState, file }: StartSnapshot & { readonly confState: raftpb.ConfState },
  task: PreparationTask,
): Promise<BuiltStore> {
  const tree = file === null ? null : treeOf(task, file, marker);
  return task.environment.engine.build({
    path,
    directory: task.directory.snapDirectory,
    amend: (received, { appliedIndex }) => {
      if (appliedIndex > marker.index) throw wrongIndex(path, appliedIndex, marker.index);
      if (tree !== null) {
        const { maxLearners } = task.settings;
        new Members({ backend: received, maxLearners }).replace(tree);
        writeKeyspaceImage(received, tree.keyspace);
      }
      received.setApplied({ ...marker, confState: encodeConfState(storedConfState(confState)) });
    },
  });
}

function replace(backend: Backend, built: BuiltStore): Promise<void> {
  return new Promise((resolve, reject) => {
    backend.replace(built, (error) => (error === null ? resolve() : reject(error)));
  });
}

function wrongIndex(file: string, index: number, snapshotIndex: number): CorruptionError {
  return new CorruptionError(`it is at index ${index}, its snapshot at ${snapshotIndex}`, {
    file,
    offset: -1,
  });
}
