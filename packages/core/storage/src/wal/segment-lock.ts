/**
 * Locks a WAL segment with the same lock type as Go etcd, so Go and Kvorum members exclude each
 * other.
 */

import { StorageError } from "../errors.ts";
import type { OpenFile } from "../file-system.ts";

/**
 * Locks the file. Closing it releases the lock.
 * @throws StorageError `locked`
 */
export function lockOrThrow(file: OpenFile): void {
  if (!file.lock()) {
    throw new StorageError("locked", {
      action: "lock (is another member running on this directory?)",
      path: file.path,
    });
  }
}
