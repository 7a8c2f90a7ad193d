/** Read-only access to the files of a stopped member, any of which may be corrupt or missing. */

import { join } from "node:path";
import { shellWord } from "@kvorum/base";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import {
  type FileSystem,
  LMDB_FILE,
  LOCK_FILE,
  NodeFileSystem,
  type OpenFile,
  systemCodeOf,
} from "@kvorum/storage";

export class StoppedFiles implements Disposable {
  readonly fileSystem: FileSystem = new NodeFileSystem();
  readonly path: string;
  readonly snapDirectory: string;
  readonly walDirectory: string;
  readonly hasSeparateWal: boolean;
  /** Null if the store is missing or empty. */
  readonly store: OpenFile | null;
  #lock: OpenFile | null = null;

  constructor(path: string, separateWal: string) {
    this.path = path;
    this.snapDirectory = join(path, "member", "snap");
    this.walDirectory = separateWal || join(path, "member", "wal");
    this.hasSeparateWal = separateWal !== "";
    const store = join(this.snapDirectory, LMDB_FILE);
    this.store = this.fileSystem.status(store)?.sizeBytes
      ? this.fileSystem.open(store, "read")
      : null;
  }

  /** The flags that select these files, quoted for a shell. */
  get flags(): string {
    const wal = this.hasSeparateWal ? ` --wal-dir ${shellWord(this.walDirectory)}` : "";
    return `--data-dir ${shellWord(this.path)}${wal}`;
  }

  /** Prevents the member from starting. @throws CommandError if it is running. */
  lock(): void {
    try {
      this.#lock = this.fileSystem.open(join(this.path, "member", LOCK_FILE), "write");
    } catch (error) {
      // A running member has a lock file, on a writable file system.
      if (systemCodeOf(error) === "ENOENT" || systemCodeOf(error) === "EROFS") return;
      throw error;
    }
    if (this.#lock.lock()) return;
    throw new CommandError(
      ExitCode.Error,
      "a member is running on this data directory; stop it first",
    );
  }

  [Symbol.dispose](): void {
    this.store?.close();
    this.#lock?.close();
  }
}
