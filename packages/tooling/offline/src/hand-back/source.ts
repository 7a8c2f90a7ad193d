/**
 * The input of a hand-back: the data directory of a stopped Kvorum member. It is locked against
 * both Kvorum and Go members and is never written. See live-source.ts for running members.
 */

import type { FileSystem, LogContents } from "@kvorum/storage";
import { examine } from "../stopped/examination.ts";
import { StoppedFiles } from "../stopped/stopped-files.ts";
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

/** @throws RunningMemberError; HandBackError if the data is missing or damaged. */
export async function lockSource(options: {
  readonly fileSystem: FileSystem;
  readonly dataDirectory: string;
  readonly walDirectory: string | null;
}): Promise<Source> {
  const { fileSystem, dataDirectory } = options;
  const files = new StoppedFiles(dataDirectory, options.walDirectory ?? "", fileSystem);
  const { lmdbFile, walDirectory } = files.layout;
  const release = () => files[Symbol.dispose]();
  if (files.format === "go")
    throw new HandBackError(`${dataDirectory} is already a Go etcd data directory`);
  if (files.format === null) throw new HandBackError(`stat ${lmdbFile}: no such file or directory`);
  if (!files.hasWal) {
    throw new HandBackError(
      `no WAL found in ${walDirectory} (if it has a separate directory, pass --wal-dir)`,
    );
  }
  files.lock();
  try {
    const { damage, identity, log } = await examine(files);
    if (damage.length > 0) {
      throw new HandBackError(
        `${damage[0]}\nTo see the options, run: kvorum repair ${files.flags}`,
      );
    }
    return {
      memberId: identity!.memberId,
      metadata: log.metadata!,
      copyStore: (to) => copyFile(fileSystem, { from: lmdbFile, to }),
      readTail: (index) => ({
        entries: [...log.entries(index + 1, log.reach({ index, term: 0 }).index)],
        hardState: log.hardState,
      }),
      release,
    };
  } catch (error) {
    release();
    throw error;
  }
}

/** Copies a file in chunks, without syncing it. */
async function copyFile(
  fileSystem: FileSystem,
  paths: { from: string; to: string },
): Promise<void> {
  using from = fileSystem.open(paths.from, "read");
  using to = fileSystem.open(paths.to, "create");
  const sizeBytes = from.sizeBytes();
  for (let at = 0; at < sizeBytes; at += COPY_CHUNK_BYTES) {
    to.write(at, from.read(at, Math.min(COPY_CHUNK_BYTES, sizeBytes - at)));
  }
  to.close();
}
