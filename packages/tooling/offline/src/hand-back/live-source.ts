/**
 * Reads the committed data of a running member. This includes everything acknowledged before the
 * call and possibly some later writes. The member's files are neither locked nor written.
 */

import type { Timers } from "@kvorum/base";
import { dataLayout, type FileSystem, lastIndexOfRunningLog, RunningStore } from "@kvorum/storage";
import type { Source } from "./source.ts";

const POLL_MS = 20;
/**
 * How long to wait for the store to apply the whole log. If entries are still unapplied after this
 * time, the member has lost contact with its cluster and those entries are uncommitted.
 */
const LONGEST_WAIT_MS = 10_000;

/** @throws StorageError; CorruptionError. */
export async function openRunningSource(options: {
  readonly fileSystem: FileSystem;
  readonly timers: Timers;
  readonly dataDirectory: string;
  readonly walDirectory: string | null;
  /** The member ID to assign to the copy. */
  readonly memberId: bigint;
}): Promise<Source> {
  const { fileSystem, timers, dataDirectory, memberId } = options;
  const { walDirectory: directory, lmdbFile: path } = dataLayout(
    dataDirectory,
    options.walDirectory,
  );
  const lastIndex = lastIndexOfRunningLog({ fileSystem, directory });
  const store = RunningStore.open({ fileSystem, path });
  for (let waitedMs = 0; waitedMs < LONGEST_WAIT_MS; waitedMs += POLL_MS) {
    if (store.appliedIndex() >= lastIndex) break;
    await new Promise<void>((resolve) => timers.after(POLL_MS, resolve));
  }
  return {
    memberId,
    metadata: new Uint8Array(0),
    copyStore: (to) => store.copy(to),
    readTail: () => ({ entries: [], hardState: null }),
    release: () => store.close(),
  };
}
