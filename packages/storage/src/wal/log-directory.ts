/**
 * The directory of a new log. It may be a mount point or a symbolic link, or have a parent that this
 * user cannot write to, so it is never renamed or replaced.
 */

import { dirname } from "node:path";
import { StorageError } from "../errors.ts";
import type { FileSystem } from "../file-system.ts";

/** The first segment until it is complete. */
export const FIRST_SEGMENT_DRAFT = "first.tmp";

/**
 * Whether a directory holds nothing but what a new volume has (`lost+found`, `.snapshot`) or what an
 * interrupted attempt to create a log leaves.
 */
export function isVacantLogDirectory(fileSystem: FileSystem, directory: string): boolean {
  if (fileSystem.status(directory)?.kind !== "directory") return false;
  return fileSystem
    .list(directory)
    .every((name) => name === "lost+found" || name === FIRST_SEGMENT_DRAFT || name.startsWith("."));
}

/**
 * Creates the directory if necessary and makes its name durable.
 * @throws StorageError `unusable` if it holds other files: the log deletes any `*.tmp` next to it.
 */
export function prepareLogDirectory(fileSystem: FileSystem, directory: string): void {
  const status = fileSystem.status(directory);
  const existed = status !== null;
  if (!existed) fileSystem.makeDirectory(directory);
  else if (!isVacantLogDirectory(fileSystem, directory)) {
    throw new StorageError("unusable", {
      action: "create a log in",
      path: directory,
      cause: new Error(
        status.kind === "directory" ? "the directory contains other files" : "not a directory",
      ),
    });
  }
  try {
    // Even if it existed: an earlier attempt may have created it and crashed.
    fileSystem.syncDirectory(dirname(directory));
  } catch (error) {
    const isParentUnreadable = error instanceof StorageError && error.code === "unusable";
    if (!existed || !isParentUnreadable) throw error;
  }
}
