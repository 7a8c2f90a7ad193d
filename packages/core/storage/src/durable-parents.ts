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
  try {
    for (const path of missing) fileSystem.syncDirectory(dirname(path));
  } catch (error) {
    // The last one existed before, and cannot be synced if it is writable but not readable.
    if (!(error instanceof StorageError && error.code === "unusable")) throw error;
  }
}
