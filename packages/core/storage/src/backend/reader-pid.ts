/** LMDB identifies a reader by its PID, and locks the byte at that offset of the store's lock file. */

import { closeSync, openSync } from "node:fs";
import { tryLock } from "fs-native-extensions";
import { systemCodeOf } from "../errors.ts";

/**
 * Whether a process in another PID namespace reads the store with this process's PID. Call it only
 * while this process does not have the store open, because closing the lock file releases its locks.
 */
export function isReaderPidTaken(storePath: string): boolean {
  if (process.platform !== "linux") return false;
  let descriptor: number | undefined;
  try {
    descriptor = openSync(`${storePath}-lock`, "r");
    return !tryLock(descriptor, process.pid, 1, { shared: true });
  } catch (error) {
    // If the lock file is needed but unusable, opening the store reports why.
    if (systemCodeOf(error)) return false;
    throw error;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
