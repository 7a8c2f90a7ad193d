/**
 * `member/kvorum.behind`: the leader has reported that this member acknowledged entries that its log
 * lacks. The file holds that index as a decimal number. It records only a suspicion, so it never
 * prevents a startup, it is not synced, and an unreadable file is treated as missing.
 */

import { join } from "node:path";
import { bytesToLatin1, utf8ToBytes } from "@kvorum/base";
import { corruptionOf } from "./errors.ts";
import type { FileSystem } from "./file-system.ts";

const MAX_BYTES = 32;

/** All methods throw StorageError. */
export class RollbackMark {
  readonly #fileSystem: FileSystem;
  readonly #path: string;

  constructor(fileSystem: FileSystem, dataDirectory: string) {
    this.#fileSystem = fileSystem;
    this.#path = join(dataDirectory, "member", "kvorum.behind");
  }

  /** Returns the index that the log should reach, or null. */
  read(): number | null {
    if (this.#fileSystem.status(this.#path) === null) return null;
    const file = this.#fileSystem.open(this.#path, "read");
    try {
      const line = bytesToLatin1(file.read(0, MAX_BYTES));
      return /^\d+\n$/.test(line) ? Number(line) : null;
    } catch (error) {
      if (corruptionOf(error) === null) throw error;
      return null;
    } finally {
      file.close();
    }
  }

  write(index: number): void {
    this.remove();
    const file = this.#fileSystem.open(this.#path, "create");
    try {
      file.write(0, utf8ToBytes(`${index}\n`));
    } finally {
      file.close();
    }
  }

  remove(): void {
    this.#fileSystem.remove(this.#path);
  }
}
