/**
 * Free-space checks for two kinds of optional writes: copies of the live store, and WAL
 * preallocation. These writes must not fill the disk, because the member stops if one of its
 * required writes fails.
 */

import { dirname } from "node:path";
import { StorageError } from "./errors.ts";
import type { FileSystem } from "./file-system.ts";
import { SPARE_DISK_BYTES } from "./limits.ts";

interface PlannedCopy {
  readonly path: string;
  readonly sizeBytes: number;
}

export function hasCapacity(fileSystem: Pick<FileSystem, "freeBytes">, copy: PlannedCopy): boolean {
  const freeBytes = fileSystem.freeBytes?.(dirname(copy.path)) ?? Number.POSITIVE_INFINITY;
  return freeBytes >= copy.sizeBytes + SPARE_DISK_BYTES;
}

/**
 * Returns the number of bytes that may be preallocated in a directory. This is half of the free
 * space, because the store needs as much space as the WAL.
 */
export function reservableBytes(
  fileSystem: Pick<FileSystem, "freeBytes">,
  directory: string,
): number {
  return Math.floor((fileSystem.freeBytes?.(directory) ?? Number.POSITIVE_INFINITY) / 2);
}

/**
 * Returns the number of bytes by which a store of `sizeBytes` may grow while a long read prevents
 * LMDB from reusing pages.
 */
export function pinnedGrowthLimit(sizeBytes: number): number {
  return Math.max(16 << 20, sizeBytes / 4);
}

/**
 * Returns the free space that a long-lived temporary file must leave for the member's own writes,
 * given the free space before the file is created. On a large disk, the reserve covers the next WAL
 * segments. On a small disk it is smaller, so that the file can be written at all.
 */
export function spoolReserveBytes(freeBytes: number): number {
  return Math.min(256 << 20, Math.max(SPARE_DISK_BYTES, freeBytes / 4));
}

/** @throws StorageError `write-failed` with ENOSPC */
export function requireFreeSpace(
  fileSystem: Pick<FileSystem, "freeBytes">,
  copy: PlannedCopy,
): void {
  if (hasCapacity(fileSystem, copy)) return;
  throw new StorageError("write-failed", {
    action: "create",
    path: copy.path,
    cause: new Error(
      `no space left on device for ${copy.sizeBytes} bytes plus a reserve of ${SPARE_DISK_BYTES}`,
    ),
    systemCode: "ENOSPC",
  });
}
