/**
 * `member/kvorum.behind`: the leader has reported that this member acknowledged entries that its log
 * lacks. The file holds that index as a decimal number. It records only a suspicion, so it never
 * prevents a startup, it is not synced, and an unreadable file is treated as missing.
 */

import { dataLayout } from "./data-directory.ts";
import type { FileSystem } from "./file-system.ts";
import { readExpendableFile, writeUnsynced } from "./small-files.ts";

const MAX_BYTES = 32;

/** All methods throw StorageError. */
export class RollbackMark {
  readonly #fileSystem: FileSystem;
  readonly #path: string;

  constructor(fileSystem: FileSystem, dataDirectory: string) {
    this.#fileSystem = fileSystem;
    this.#path = dataLayout(dataDirectory).rollbackFile;
  }

  /** Returns the index that the log should reach, or null. */
  read(): number | null {
    const line = readExpendableFile(this.#fileSystem, this.#path, MAX_BYTES) ?? "";
    return /^\d+\n$/.test(line) ? Number(line) : null;
  }

  write(index: number): void {
    writeUnsynced(this.#fileSystem, this.#path, `${index}\n`);
  }

  remove(): void {
    this.#fileSystem.remove(this.#path);
  }
}
