/**
 * Failures of the disk, the directory or LMDB. After `write-failed`, `sync-failed`, `engine-failed`
 * or `commit-stalled`, the object that threw rejects all further operations, because the state on
 * disk is unknown. Even a successful retry would not guarantee durability, because the kernel may
 * drop the dirty page and then report success. The member therefore stops and recovers from the log
 * at the next startup.
 *
 * Corrupt data is reported with CorruptionError from `base`, not with StorageError.
 */

import { CorruptionError } from "@kvorum/base";

export type StorageErrorCode =
  /** The path does not exist. */
  | "not-found"
  /** The path already exists. */
  | "exists"
  /** Another process, or another object in this process, holds the lock. */
  | "locked"
  /**
   * The directory cannot be used: permission is denied, it is read-only, or it is not a directory.
   */
  | "unusable"
  /** A read returned an error. */
  | "read-failed"
  /**
   * A write, truncation, rename or creation returned an error. `systemCode` holds the system error
   * code, such as ENOSPC.
   */
  | "write-failed"
  /** A data or directory sync returned an error. */
  | "sync-failed"
  /** LMDB reported an error. */
  | "engine-failed"
  /** An LMDB commit timed out. */
  | "commit-stalled"
  /** The store cannot be replaced while it is open elsewhere. It is unchanged and stays usable. */
  | "in-use"
  /** A defragmentation failed, with `cause`. No data is lost. */
  | "defragmentation-failed"
  /** A view was closed so that a snapshot could replace the store. The store stays usable. */
  | "interrupted"
  /** The object was used after close(), or after one of the fatal errors above. */
  | "closed";

export class StorageError extends Error {
  override readonly name = "StorageError";
  readonly code: StorageErrorCode;
  /** The file or directory. */
  readonly path: string;
  /** The system error code, such as ENOSPC, or null. */
  readonly systemCode: string | null;

  constructor(
    code: StorageErrorCode,
    options: { action: string; path: string; cause?: unknown; systemCode?: string },
  ) {
    const systemCode = options.systemCode ?? systemCodeOf(options.cause);
    const reason =
      options.cause instanceof Error
        ? `: ${options.cause.message}`
        : systemCode !== null
          ? `: ${systemCode}`
          : "";
    super(
      `cannot ${options.action} ${options.path}${reason}`,
      options.cause === undefined ? {} : { cause: options.cause },
    );
    this.code = code;
    this.path = options.path;
    this.systemCode = systemCode;
  }
}

/** The `code` property of a system error, or null. */
export function systemCodeOf(error: unknown): string | null {
  if (error instanceof StorageError) return error.systemCode;
  if (error instanceof Error && "code" in error && typeof error.code === "string")
    return error.code;
  return null;
}

/** Whether an operation failed because the disk is full or a disk quota is exceeded. */
export function isOutOfSpace(error: unknown): boolean {
  const code = systemCodeOf(error);
  return code === "ENOSPC" || code === "EDQUOT";
}

/** Returns the corruption that caused an error, or null. An unreadable sector is corruption too. */
export function corruptionOf(error: unknown): CorruptionError | null {
  for (let cause = error; cause instanceof Error; cause = cause.cause) {
    if (cause instanceof CorruptionError) return cause;
    if (!(cause instanceof StorageError)) continue;
    const isUnreadable = cause.code === "read-failed" && cause.systemCode === "EIO";
    if (isUnreadable || /MDB_(CORRUPTED|PAGE_NOTFOUND)/.test(cause.message)) {
      return new CorruptionError(cause.message, { file: cause.path, offset: -1 });
    }
  }
  return null;
}
