/**
 * The file system interface. All file access in this package goes through it, so that tests and the
 * simulator can drop unsynced data, tear writes and inject errors.
 *
 * Written bytes are durable after a later successful sync of the file. Creates, renames and
 * removals are durable after a later successful sync of the directory. Until then, a crash may keep
 * or lose each 512-byte sector and each directory entry independently.
 *
 * Synchronous methods throw a StorageError on failure. Asynchronous methods pass the error to their
 * callback, which is never called synchronously.
 */

export interface FileStatus {
  readonly kind: "file" | "directory" | "other";
  readonly sizeBytes: number;
  /** Permission bits. */
  readonly mode: number;
}

/** What a platform allows. Code that depends on the platform checks these rules, never its name. */
export interface FileRules {
  /**
   * Whether open files never prevent a rename or a removal. If false:
   * - A file that any process has open cannot be replaced.
   * - A directory that contains an open file can be neither renamed nor removed.
   * - A file that LMDB has open can be neither renamed nor removed.
   */
  readonly canMoveOpenFiles: boolean;
  /** Whether `FileStatus.mode` determines who can access a file. */
  readonly hasPermissionBits: boolean;
}

export const POSIX_RULES: FileRules = { canMoveOpenFiles: true, hasPermissionBits: true };
export const WINDOWS_RULES: FileRules = { canMoveOpenFiles: false, hasPermissionBits: false };

export interface FileSystem {
  readonly rules: FileRules;
  /**
   * Opens a file in one of these modes:
   * - `read` opens an existing file for reading.
   * - `write` opens an existing file for reading and writing.
   * - `create` creates a file with mode 0600 for reading and writing. The file must not exist.
   */
  open(path: string, mode: "read" | "write" | "create"): OpenFile;
  /** Returns the names in the directory, sorted by UTF-16 code unit. */
  list(directory: string): readonly string[];
  /** Returns the status of a file or directory, or null if the path does not exist. */
  status(path: string): FileStatus | null;
  /** Creates the directory and missing parents with mode 0700. Succeeds if it already exists. */
  makeDirectory(path: string): void;
  /** Renames `from` to `to`. If `to` is an existing file, it is replaced. */
  rename(paths: { from: string; to: string }): void;
  /** Creates a hard link at `to`, which must not exist. Absent if files cannot have two names. */
  link?(paths: { from: string; to: string }): void;
  /** Removes a file. Succeeds if it does not exist. */
  remove(path: string): void;
  /** Removes a directory recursively. Succeeds if it does not exist. */
  removeTree(path: string): void;
  syncDirectory(path: string): void;
  syncDirectoryAsync(path: string, callback: (error: Error | null) => void): void;
  /**
   * Returns the free space available to this process in a directory, or Infinity if it is unknown.
   * If this method is absent, free space is treated as unlimited.
   */
  freeBytes?(directory: string): number;
  /** A monotonic clock in milliseconds. It is absent if calls never wait for a disk. */
  readonly monotonicMs?: (() => number) | undefined;
}

export interface OpenFile {
  /**
   * The file's current path: the path last passed to renamedTo(), or otherwise the path used to
   * open the file.
   */
  readonly path: string;
  /** Updates `path` after a rename, so that errors report the right name. */
  renamedTo(path: string): void;
  sizeBytes(): number;
  /**
   * Reads from `offset`, returning fewer than `length` bytes only at the end of the file. The
   * caller owns the result.
   * @param buffer - memory of at least `length` bytes that may be used for the result.
   */
  read(offset: number, length: number, buffer?: Uint8Array): Uint8Array;
  /** Writes the first `length` bytes of `bytes` (by default all of them) at `offset`. */
  write(offset: number, bytes: Uint8Array, length?: number): void;
  /** Like `write`, but on the thread pool. `bytes` must not change until the callback runs. */
  writeAsync(offset: number, bytes: Uint8Array, callback: (error: Error | null) => void): void;
  /** Truncates the file or extends it with zeros. */
  truncate(sizeBytes: number): void;
  /** Syncs the contents and length, like fdatasync. */
  sync(): void;
  syncAsync(callback: (error: Error | null) => void): void;
  /**
   * Tries to acquire an exclusive lock on the whole file without blocking. Returns false if the
   * lock is already held. The lock is an open file description lock, the type that Go etcd uses on
   * WAL segments. The kernel releases it when the file is closed or the process exits for any
   * reason. A `shared` lock conflicts only with exclusive ones, and needs no write access. A lock
   * never prevents reads or writes.
   */
  lock(kind?: "shared"): boolean;
  unlock(): void;
  /** Idempotent. */
  close(): void;
  /**
   * Closes the file, but never throws: `using` would wrap the block's own error in a SuppressedError.
   * A failed close matters only for writes that were not synced, so call `close` after those.
   */
  [Symbol.dispose](): void;
}
