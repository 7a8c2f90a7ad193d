/** The files of a member whose history differs, or may differ, from its cluster's. */

import { join } from "node:path";
import { dataLayout } from "./data-directory.ts";
import type { FileSystem } from "./file-system.ts";

/** The free space that must remain for the member's own files, besides a second store. */
const RESERVE_BYTES = 256 << 20;

/** Returns the paths of a store that a snapshot has replaced. At most one of them exists. */
export function keptStorePaths(dataDirectory: string): { diverged: string; unverified: string } {
  const { memberDirectory } = dataLayout(dataDirectory);
  return {
    /** Its history differs from the leader's. */
    diverged: join(memberDirectory, "diverged-store.mdb"),
    /** Its history could not be compared. */
    unverified: join(memberDirectory, "unverified-store.mdb"),
  };
}

/** The path of the kept store, or the reason why it could not be kept. */
export type KeptStore = { readonly path: string } | { readonly reason: string };

/**
 * Gives the store's file a second name, so that it survives its replacement. A copy that is known to
 * differ is never overwritten.
 * @returns null if the store has no file.
 * @throws StorageError
 */
export function keepStore(
  fileSystem: FileSystem,
  dataDirectory: string,
  { differs }: { readonly differs: boolean },
): KeptStore | null {
  const { lmdbFile, memberDirectory } = dataLayout(dataDirectory);
  const store = fileSystem.status(lmdbFile);
  if (store === null || fileSystem.link === undefined) return null;
  const { diverged, unverified } = keptStorePaths(dataDirectory);
  if (fileSystem.status(diverged) !== null) return { reason: `${diverged} already exists` };
  fileSystem.remove(unverified);
  // A later snapshot or defragmentation needs space for another store.
  const freeBytes = fileSystem.freeBytes?.(memberDirectory) ?? Number.POSITIVE_INFINITY;
  if (freeBytes < 2 * store.sizeBytes + RESERVE_BYTES) return { reason: "not enough free space" };
  const path = differs ? diverged : unverified;
  fileSystem.link({ from: lmdbFile, to: path });
  fileSystem.syncDirectory(memberDirectory);
  return { path };
}
