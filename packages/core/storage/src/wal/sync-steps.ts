/** Runs one sequence of disk operations either with blocking syncs or with syncs on the thread pool. */

import type { FileSystem, OpenFile } from "../file-system.ts";

type Syncable = Pick<OpenFile, "sync" | "syncAsync">;

/** Yields each file or directory that must be durable before the next step. A failure stops it. */
export type SyncSteps = Generator<Syncable, void>;

export function syncableDirectory(fileSystem: FileSystem, path: string): Syncable {
  return {
    sync: () => fileSystem.syncDirectory(path),
    syncAsync: (callback) => fileSystem.syncDirectoryAsync(path, callback),
  };
}

export function runBlocking(steps: SyncSteps): void {
  for (const target of steps) target.sync();
}

/** Calls `callback` once, with null or with the error of a step or a sync. */
export function runAsync(steps: SyncSteps, callback: (error: unknown) => void): void {
  try {
    const step = steps.next();
    if (step.done !== true) {
      step.value.syncAsync((error) =>
        error === null ? runAsync(steps, callback) : callback(error),
      );
      return;
    }
  } catch (error) {
    callback(error);
    return;
  }
  callback(null);
}
