/**
 * The file that commits a data directory to a recovery (recovery.ts). It holds an encoded
 * `RecoveryIntent`, and exists only until the recovery is complete.
 */

import { join } from "node:path";
import { CorruptionError, crc32c, utf8ToBytes } from "@kvorum/base";
import { type FileSystem, readSmallFile, replaceDurably } from "@kvorum/storage";

export interface RecoveryIntent {
  readonly clusterId: bigint;
  readonly oldMemberId: bigint;
  readonly newMemberId: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** The snapshot at which the new log starts. */
  readonly index: number;
  readonly term: number;
}

const FILE = "kvorum.recovery";

export class RecoveryIntentFile {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  readonly #path: string;

  constructor(fileSystem: FileSystem, snapDirectory: string) {
    this.#fileSystem = fileSystem;
    this.#directory = snapDirectory;
    this.#path = join(snapDirectory, FILE);
  }

  /** Returns null if no recovery is in progress. @throws CorruptionError */
  read(): RecoveryIntent | null {
    const text = readSmallFile(this.#fileSystem, this.#path);
    if (text === null) return null;
    const [json = "", checksum] = text.split("\n");
    if (checksum !== checksumOf(json)) {
      throw new CorruptionError("checksum mismatch", { file: this.#path, offset: 0 });
    }
    return JSON.parse(json, (key, value) => (key.endsWith("Id") ? BigInt(value) : value));
  }

  /** Creates the file atomically and durably. */
  write(intent: RecoveryIntent): void {
    const json = JSON.stringify(intent, (key, value) => (key.endsWith("Id") ? `${value}` : value));
    const temporary = join(this.#directory, `tmp-${FILE}`);
    replaceDurably(
      this.#fileSystem,
      { path: this.#path, temporary },
      `${json}\n${checksumOf(json)}\n`,
    );
  }

  remove(): void {
    this.#fileSystem.remove(this.#path);
    this.#fileSystem.syncDirectory(this.#directory);
  }
}

const checksumOf = (json: string): string => crc32c(utf8ToBytes(json)).toString(16);
