/**
 * Reads the committed data of a running member. This includes everything acknowledged before the
 * call and possibly some later writes. The member's files are neither locked nor written.
 */

import type { Timers } from "@kvorum/base";
import { pause } from "@kvorum/base/system";
import { dataLayout, type FileSystem, positionOfRunningLog, RunningStore } from "@kvorum/storage";
import { HandBackError } from "./hand-back-error.ts";
import type { Source } from "./source.ts";

const POLL_MS = 20;
/** How long to wait for the store to apply the whole log. Without a quorum, it never does. */
const LONGEST_WAIT_MS = 10_000;

/** @throws HandBackError if the store lacks committed entries; StorageError; CorruptionError. */
export async function openRunningSource(options: {
  readonly fileSystem: FileSystem;
  readonly timers: Timers;
  readonly dataDirectory: string;
  readonly walDirectory: string | null;
  /** The member ID to assign to the copy. */
  readonly memberId: bigint;
  readonly onWarning?: (message: string) => void;
}): Promise<Source> {
  const { fileSystem, timers, dataDirectory, memberId } = options;
  const { walDirectory: directory, lmdbFile: path } = dataLayout(
    dataDirectory,
    options.walDirectory,
  );
  const { lastIndex } = positionOfRunningLog({ fileSystem, directory });
  const store = RunningStore.open({ fileSystem, path });
  try {
    for (let waitedMs = 0; waitedMs < LONGEST_WAIT_MS; waitedMs += POLL_MS) {
      if (store.appliedIndex() >= lastIndex) break;
      await pause(POLL_MS, undefined, timers);
    }
    const appliedIndex = store.appliedIndex();
    if (appliedIndex < lastIndex) {
      const { commitIndex } = positionOfRunningLog({ fileSystem, directory });
      const state = `after ${LONGEST_WAIT_MS / 1000} s, the member's store is at index ${appliedIndex}`;
      if (appliedIndex < commitIndex) {
        throw new HandBackError(
          `${state}, but its log is committed up to ${commitIndex}; try again, or back up another member`,
        );
      }
      options.onWarning?.(
        `${state} of ${lastIndex}. The backup omits the later entries, which its log does not record as committed; the member may have no quorum`,
      );
    }
  } catch (error) {
    await store.close();
    throw error;
  }
  return {
    memberId,
    metadata: new Uint8Array(0),
    copyStore: (to) => store.copy(to),
    readTail: () => ({ entries: [], hardState: null }),
    release: () => store.close(),
  };
}
