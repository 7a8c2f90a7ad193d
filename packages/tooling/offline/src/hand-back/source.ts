/**
 * The input of a hand-back: the data directory of a stopped Kvorum member. It is locked against
 * both Kvorum and Go members and is never written. See live-source.ts for running members.
 */

import { join } from "node:path";
import { etcdserverpb } from "@kvorum/proto";
import {
  BBOLT_FILE,
  checkLmdbFile,
  type FileSystem,
  LMDB_FILE,
  LOCK_FILE,
  LockedLog,
  type LogContents,
  type OpenFile,
  Wal,
} from "@kvorum/storage";
import { HandBackError } from "./hand-back-error.ts";

const COPY_CHUNK_BYTES = 1 << 20;

/** A member's data. */
export interface Source {
  readonly memberId: bigint;
  readonly metadata: Uint8Array;
  /** Copies the store to a new file, without syncing it. */
  readonly copyStore: (to: string) => Promise<void>;
  /** Reads the log entries after the copy's applied index. */
  readonly readTail: (appliedIndex: number) => Pick<LogContents, "entries" | "hardState">;
  readonly release: () => Promise<void> | void;
}

/** A member is running on the data directory. */
export class RunningMemberError extends HandBackError {}

/** @throws HandBackError if a member is running or there is nothing to hand back. */
export function lockSource(options: {
  readonly fileSystem: FileSystem;
  readonly dataDirectory: string;
  readonly walDirectory: string | null;
}): Source {
  const { fileSystem, dataDirectory } = options;
  const snapDirectory = join(dataDirectory, "member", "snap");
  const store = join(snapDirectory, LMDB_FILE);
  if (fileSystem.status(store) === null) {
    if (fileSystem.status(join(snapDirectory, BBOLT_FILE)) !== null) {
      throw new HandBackError(`${dataDirectory} is already a Go etcd data directory`);
    }
    throw new HandBackError(`stat ${store}: no such file or directory`);
  }
  const walDirectory = options.walDirectory ?? join(dataDirectory, "member", "wal");
  if (!Wal.exists({ fileSystem, directory: walDirectory })) {
    throw new HandBackError(
      `no WAL found in ${walDirectory} (if it has a separate directory, pass --wal-dir)`,
    );
  }
  const lock = takeLock(fileSystem, join(dataDirectory, "member", LOCK_FILE));
  try {
    const log = LockedLog.open({ fileSystem, directory: walDirectory, mayRepair: false });
    const { NodeID: memberId } = etcdserverpb.decodeMetadata(log.records.metadata);
    return {
      memberId,
      metadata: log.records.metadata,
      copyStore: (to) => {
        // Verify the original file, so that an error message names the original and not the
        // temporary copy.
        checkLmdbFile(fileSystem, store, "records");
        return copyFile(fileSystem, { from: store, to });
      },
      readTail: (appliedIndex) => readTail(log, appliedIndex),
      release: () => {
        log.close();
        lock?.close();
      },
    };
  } catch (error) {
    lock?.close();
    throw error;
  }
}

/** Acquires the member lock. Returns null if no Kvorum member has ever created the lock file. */
function takeLock(fileSystem: FileSystem, path: string): OpenFile | null {
  if (fileSystem.status(path) === null) return null;
  const file = fileSystem.open(path, "write");
  if (file.lock()) return file;
  file.close();
  throw new RunningMemberError(`a member is running on the data directory (${path} is locked)`);
}

/** @throws HandBackError if the store and the log are inconsistent. */
function readTail(
  log: LockedLog,
  appliedIndex: number,
): Pick<LogContents, "entries" | "hardState"> {
  const { snapshots } = log.records;
  const start = snapshots.findLast(({ index }) => index <= appliedIndex);
  const newest = snapshots.at(-1);
  if (start === undefined || (newest !== undefined && newest.index > appliedIndex)) {
    throw new HandBackError(
      `the store ends at index ${appliedIndex}, before the snapshot at ${newest?.index}; ` +
        "start the member once to finish installing the snapshot",
    );
  }
  const { entries, hardState } = log.readFrom({ index: start.index, term: start.term });
  const last = entries.at(-1)?.Index ?? start.index;
  if (last < appliedIndex) {
    throw new HandBackError(`the store holds index ${appliedIndex}, but the log ends at ${last}`);
  }
  return { entries: entries.filter(({ Index }) => Index > appliedIndex), hardState };
}

/** Copies a file in chunks, without syncing it. */
async function copyFile(
  fileSystem: FileSystem,
  paths: { from: string; to: string },
): Promise<void> {
  const from = fileSystem.open(paths.from, "read");
  try {
    const to = fileSystem.open(paths.to, "create");
    try {
      const sizeBytes = from.sizeBytes();
      for (let at = 0; at < sizeBytes; at += COPY_CHUNK_BYTES) {
        to.write(at, from.read(at, Math.min(COPY_CHUNK_BYTES, sizeBytes - at)));
      }
    } finally {
      to.close();
    }
  } finally {
    from.close();
  }
}
