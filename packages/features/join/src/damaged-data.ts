/**
 * The places where the data of damaged members is kept. Nothing in them is overwritten or deleted.
 *
 * - `<data-dir>/damaged-<Unix ms>/member`. Before anything is moved, an empty `member/damaged-<Unix ms>`
 *   is created, so that the next startup completes an interrupted move.
 * - `<wal-dir>/.damaged-<Unix ms>`, for a separate WAL directory, which may be a mount point. The dot
 *   lets a new WAL be created next to it.
 */

import { join, resolve, sep } from "node:path";
import { type FileSystem, moveLogAside } from "@kvorum/storage";

const NAME = /^damaged-(\d+)$/;

/** The caller's lock on the data directory. A move releases it if its open file would be in the way. */
interface DirectoryLock {
  release(): void;
}

export class DamagedData {
  readonly dataDirectory: string;
  readonly walDirectory: string;
  readonly #fileSystem: FileSystem;
  readonly #member: string;

  constructor(fileSystem: FileSystem, { dataDir, walDir }: { dataDir: string; walDir: string }) {
    this.#fileSystem = fileSystem;
    this.dataDirectory = resolve(dataDir);
    this.#member = resolve(dataDir, "member");
    this.walDirectory = resolve(walDir || join(this.#member, "wal"));
  }

  /** The wall-clock time of the latest move, or null. */
  get lastMoveMs(): number | null {
    const times = this.#list(this.dataDirectory).flatMap((name) => NAME.exec(name)?.[1] ?? []);
    return times.length === 0 ? null : Math.max(...times.map(Number));
  }

  /** Completes an interrupted move. Returns its target, or null if there was none. */
  resume(lock?: DirectoryLock): string | null {
    const intent = this.#list(this.#member)
      .map((name) => NAME.exec(name))
      .find(Boolean);
    return intent ? this.moveAside(Number(intent[1]), lock) : null;
  }

  /** Returns the directory that holds the data afterwards. */
  moveAside(timeMs: number, lock?: DirectoryLock): string {
    const fileSystem = this.#fileSystem;
    const name = `damaged-${timeMs}`;
    const target = join(this.dataDirectory, name);
    for (const parent of [this.#member, this.dataDirectory]) this.#create(parent, name);
    if (!this.walDirectory.startsWith(this.#member + sep))
      moveLogAside(fileSystem, this.walDirectory, name);
    // Without the lock, a member that starts now still makes the rename fail with its open files.
    if (!fileSystem.rules.canMoveOpenFiles) lock?.release();
    fileSystem.rename({ from: this.#member, to: join(target, "member") });
    for (const directory of [target, this.dataDirectory]) fileSystem.syncDirectory(directory);
    return target;
  }

  #create(parent: string, name: string): void {
    this.#fileSystem.makeDirectory(join(parent, name));
    this.#fileSystem.syncDirectory(parent);
  }

  #list(directory: string): readonly string[] {
    return this.#fileSystem.status(directory)?.kind === "directory"
      ? this.#fileSystem.list(directory)
      : [];
  }
}
