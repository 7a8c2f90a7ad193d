/** Reads and writes files that fit in memory. Everything here throws StorageError. */

import { dirname } from "node:path";
import { bytesToUtf8, utf8ToBytes } from "@kvorum/base";
import { corruptionOf } from "./errors.ts";
import type { FileSystem } from "./file-system.ts";

/** Returns the first `maxBytes` of a UTF-8 file, or null if the file does not exist. */
export function readSmallFile(
  fileSystem: FileSystem,
  path: string,
  maxBytes = Number.POSITIVE_INFINITY,
): string | null {
  if (fileSystem.status(path) === null) return null;
  using file = fileSystem.open(path, "read");
  return bytesToUtf8(file.read(0, Math.min(file.sizeBytes(), maxBytes)));
}

/** Like `readSmallFile`, but treats a file with an unreadable sector as missing. */
export function readExpendableFile(
  fileSystem: FileSystem,
  path: string,
  maxBytes: number,
): string | null {
  try {
    return readSmallFile(fileSystem, path, maxBytes);
  } catch (error) {
    if (corruptionOf(error) === null) throw error;
    return null;
  }
}

/** Replaces a file. A crash can leave it missing or incomplete. */
export function writeUnsynced(fileSystem: FileSystem, path: string, text: string): void {
  fileSystem.remove(path);
  using file = fileSystem.open(path, "create");
  file.write(0, utf8ToBytes(text));
  // Without a sync, some file systems report a failed write only here.
  file.close();
}

/** Replaces a file atomically and durably. `temporary` must be in the same directory. */
export function replaceDurably(
  fileSystem: FileSystem,
  { path, temporary }: { readonly path: string; readonly temporary: string },
  text: string,
): void {
  fileSystem.remove(temporary);
  using file = fileSystem.open(temporary, "create");
  file.write(0, utf8ToBytes(text));
  file.sync();
  file.close();
  fileSystem.rename({ from: temporary, to: path });
  fileSystem.syncDirectory(dirname(path));
}

/** An empty file whose existence records a fact. Its creation and its removal are durable. */
export class Mark {
  readonly #fileSystem: FileSystem;
  readonly #path: string;

  constructor(fileSystem: FileSystem, path: string) {
    this.#fileSystem = fileSystem;
    this.#path = path;
  }

  get exists(): boolean {
    return this.#fileSystem.status(this.#path) !== null;
  }

  write(): void {
    if (!this.exists) this.#fileSystem.open(this.#path, "create").close();
    this.#fileSystem.syncDirectory(dirname(this.#path));
  }

  remove(): void {
    if (!this.exists) return;
    this.#fileSystem.remove(this.#path);
    this.#fileSystem.syncDirectory(dirname(this.#path));
  }
}
