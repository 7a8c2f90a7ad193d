/** Decides, as a startup does, whether a `db` next to Kvorum's store keeps the member from starting. */

import { join } from "node:path";
import { CorruptionError } from "@kvorum/base";
import { isEmptyGoDatabase } from "@kvorum/member/files";
import { isMadeFrom, SnapshotFiles, twoStoresError } from "@kvorum/storage";
import type { ExaminedStore } from "./examined-store.ts";
import type { StoppedFiles } from "./stopped-files.ts";
import { loadBucket } from "./store-facts.ts";

/** Returns the error of that startup, or null if there is none. */
export function databaseConflict(
  { fileSystem, layout }: StoppedFiles,
  store: ExaminedStore,
): string | null {
  const { bboltFile, snapDirectory: directory } = layout;
  if (fileSystem.status(bboltFile) === null || isEmptyGoDatabase(fileSystem, bboltFile))
    return null;
  const received = new SnapshotFiles({ fileSystem, directory })
    .databases()
    .filter(({ name }) => name.endsWith(".snap.db"))
    .map(({ name }) => join(directory, name));
  const own = loadBucket(store.records, "kvorum");
  try {
    const backend = { get: (_bucket: string, key: Uint8Array) => own.get(key) };
    // A startup completes an interrupted import.
    if ([bboltFile, ...received].some((path) => isMadeFrom(backend, fileSystem, path))) return null;
  } catch (error) {
    if (!(error instanceof CorruptionError)) throw error;
  }
  return twoStoresError(fileSystem, directory, store.applied.index).message;
}
