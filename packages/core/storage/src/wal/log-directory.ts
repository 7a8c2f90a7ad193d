/**
 * Prepares the directory of a new log. The directory is never renamed or replaced, because it may
 * be a mount point or a symbolic link, or its parent may not be writable.
 */

import { makeWithDurableParents, syncParent } from "../durable-parents.ts";
import { StorageError } from "../errors.ts";
import type { FileSystem } from "../file-system.ts";

/** Temporary name of the first segment while it is being created. */
export const FIRST_SEGMENT_DRAFT = "first.tmp";

/**
 * Whether a directory is effectively empty. It may contain only the entries found on a new volume
 * (`lost+found`, `.snapshot`) and files left by an interrupted attempt to create a log.
 */
export function isVacantLogDirectory(fileSystem: FileSystem, directory: string): boolean {
  if (fileSystem.status(directory)?.kind !== "directory") return false;
  return fileSystem
    .list(directory)
    .every((name) => name === "lost+found" || name === FIRST_SEGMENT_DRAFT || name.startsWith("."));
}

/**
 * Creates the directory if necessary and makes its name durable.
 * @throws StorageError `unusable` if the directory contains unrelated files, because the log
 *   deletes every `*.tmp` file in its directory.
 */
export function prepareLogDirectory(fileSystem: FileSystem, directory: string): void {
  const status = fileSystem.status(directory);
  const existed = status !== null;
  if (!existed) makeWithDurableParents(fileSystem, directory);
  else if (!isVacantLogDirectory(fileSystem, directory)) {
    throw new StorageError("unusable", {
      action: "create a log in",
      path: directory,
      cause: new Error(
        status.kind === "directory" ? "the directory contains other files" : "not a directory",
      ),
    });
  }
  // Sync the parent even if the directory already existed, because an earlier attempt may have
  // created the directory and then crashed.
  syncParent(fileSystem, directory);
}
