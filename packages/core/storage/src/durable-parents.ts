import { dirname } from "node:path";
import { StorageError } from "./errors.ts";
import type { FileSystem } from "./file-system.ts";

/**
 * Creates a directory, and makes the names of the parents that it also creates durable. The caller
 * syncs the name of the directory itself.
 */
export function makeWithDurableParents(fileSystem: FileSystem, directory: string): void {
  const missing: string[] = [];
  for (let path = dirname(directory); path !== dirname(path); path = dirname(path)) {
    if (fileSystem.status(path) !== null) break;
    missing.push(path);
  }
  fileSystem.makeDirectory(directory);
  for (const path of missing) syncParent(fileSystem, path);
}

/**
 * Makes the name of a path that the user chose durable. Its parent may allow new entries and still
 * be impossible to open, like a directory with mode 0333, or a Windows drive's root. The name then
 * becomes durable with the file system's next journal commit.
 */
export function syncParent(fileSystem: FileSystem, path: string): void {
  try {
    fileSystem.syncDirectory(dirname(path));
  } catch (error) {
    if (!(error instanceof StorageError && error.code === "unusable")) throw error;
  }
}
