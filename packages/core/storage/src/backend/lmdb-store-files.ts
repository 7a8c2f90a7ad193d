/**
 * The files of a store in member/snap. A Go member's `db` is never touched.
 *
 * - `kvorum.mdb` and `kvorum.mdb-lock`: LMDB's data and its table of readers.
 * - `kvorum.mdb.<n>.tmp`: a compacting copy in progress.
 * - `kvorum.mdb.open`: exists until the store is closed cleanly. A corrupt page can kill the process
 *   without a message, so a startup that finds this file verifies every page first.
 * - `kvorum.mdb.damaged`: the member has found corruption. Every startup verifies all records, and
 *   fails, until the store passes.
 * - `kvorum.mdb.suspect`: makes the next startup rewrite the store, because a failed sync may leave
 *   pages in the cache that never reached the disk.
 */

import { basename, dirname, join } from "node:path";
import { finishSteps } from "@kvorum/base";
import type { FileSystem } from "../file-system.ts";
import { Mark } from "../small-files.ts";
import { writeAgain } from "./engine-failure.ts";
import { checkLmdbFileIncrementally } from "./lmdb-file.ts";

export const LMDB_FILE = "kvorum.mdb";
const LOCK_SUFFIX = "-lock";
const OPEN_SUFFIX = ".open";
const SUSPECT_SUFFIX = ".suspect";
const DAMAGED_SUFFIX = ".damaged";
const COPY_SUFFIX = ".tmp";

export class LmdbStoreFiles {
  readonly path: string;
  readonly fileSystem: FileSystem;
  /** If false, the files belong to another process and are never written. */
  readonly #isOwner: boolean;
  #copiesCount = 0;

  constructor(fileSystem: FileSystem, path: string, { isOwner = true } = {}) {
    this.fileSystem = fileSystem;
    this.path = path;
    this.#isOwner = isOwner;
  }

  /**
   * Incrementally verifies the store as far as its last shutdown requires.
   * @throws StorageError; CorruptionError
   */
  *verify(): Generator<void, void> {
    const { path, fileSystem } = this;
    // LMDB initializes a missing or empty file.
    if ((fileSystem.status(path)?.sizeBytes ?? 0) === 0) return;
    const usual = this.#wasLeftOpen ? "pages" : "branches";
    yield* checkLmdbFileIncrementally(fileSystem, path, this.#isMarkedDamaged ? "data" : usual);
  }

  get #isMarkedDamaged(): boolean {
    return this.fileSystem.status(this.path + DAMAGED_SUFFIX) !== null;
  }

  /** Durably records that corruption was found. @throws StorageError */
  markDamaged(): void {
    new Mark(this.fileSystem, this.path + DAMAGED_SUFFIX).write();
  }

  get #wasLeftOpen(): boolean {
    return this.fileSystem.status(this.path + OPEN_SUFFIX) !== null;
  }

  /**
   * Prepares the store for opening: verifies it, removes interrupted copies, and rewrites it after a
   * failed sync. Changes nothing if the store is corrupt.
   * @throws StorageError; CorruptionError
   */
  prepare({ isVerified = false }: { readonly isVerified?: boolean } = {}): void {
    const { path, fileSystem } = this;
    if (!isVerified) finishSteps(this.verify());
    if (this.#isMarkedDamaged) fileSystem.remove(path + DAMAGED_SUFFIX);
    const directory = dirname(path);
    // Remove nothing else: an operator may keep a copy as `kvorum.mdb.bak`.
    const leftovers = [COPY_SUFFIX, COPY_SUFFIX + LOCK_SUFFIX];
    for (const name of fileSystem.list(directory)) {
      const isLeftover =
        name.startsWith(`${basename(path)}.`) && leftovers.some((end) => name.endsWith(end));
      if (isLeftover) fileSystem.remove(join(directory, name));
    }
    if (fileSystem.status(path + SUSPECT_SUFFIX) !== null) {
      writeAgain(fileSystem, path);
      fileSystem.remove(path + SUSPECT_SUFFIX);
    }
    // The marker is not synced, because it only has to survive a process crash.
    if (!this.#wasLeftOpen) fileSystem.open(path + OPEN_SUFFIX, "create").close();
  }

  /** Records a clean shutdown. */
  markClosed(): void {
    if (this.#isOwner) this.fileSystem.remove(this.path + OPEN_SUFFIX);
  }

  /** Makes the next startup rewrite the store. */
  suspect(): void {
    if (!this.#isOwner) return;
    try {
      this.fileSystem.open(this.path + SUSPECT_SUFFIX, "create").close();
    } catch {
      // Either the marker already exists, or the disk rejects writes and the next startup will fail
      // anyway.
    }
  }

  /** Returns an unused path for the next copy. */
  nextCopyPath(): string {
    return `${this.path}.${++this.#copiesCount}${COPY_SUFFIX}`;
  }

  /** Makes a copy durable. */
  async sync(copyPath: string): Promise<void> {
    using file = this.fileSystem.open(copyPath, "write");
    await new Promise<void>((resolve, reject) => {
      file.syncAsync((error) => (error === null ? resolve() : reject(error)));
    });
  }

  /** Whether a copy is certain to be still at its own path. */
  hasCopy(copyPath: string): boolean {
    try {
      return this.fileSystem.status(copyPath) !== null;
    } catch {
      // The caller is already handling a failure of this disk, and reports that one.
      return false;
    }
  }

  removeCopy(copyPath: string): void {
    this.fileSystem.remove(copyPath);
    this.fileSystem.remove(copyPath + LOCK_SUFFIX);
  }

  /**
   * Renames the open file at `path` to the store's path. Also renames its lock file, which lists
   * the readers. Until `syncNames` completes, a crash may leave either the old or the new file at
   * the store's path.
   */
  takeName(path: string): void {
    this.fileSystem.rename({ from: path, to: this.path });
    this.fileSystem.rename({ from: path + LOCK_SUFFIX, to: this.path + LOCK_SUFFIX });
  }

  /**
   * Like `takeName`, but for closed files. The store's lock file is removed first, because it must
   * never describe another file's transactions.
   */
  takeNameWhileClosed(path: string): void {
    this.fileSystem.remove(this.path + LOCK_SUFFIX);
    this.fileSystem.rename({ from: path, to: this.path });
  }

  syncNames(): void {
    this.fileSystem.syncDirectory(dirname(this.path));
  }
}
