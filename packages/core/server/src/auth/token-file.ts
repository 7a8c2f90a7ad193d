/**
 * `member/kvorum.tokens` holds the table of shared tokens from a shutdown until the next startup.
 * It is not synced, because losing it only makes clients log in again. docs/spec/disk-format.md 1.
 */

import { createHash } from "node:crypto";
import { CorruptionError } from "@kvorum/base";
import {
  dataLayout,
  type FileSystem,
  readSmallFile,
  StorageError,
  writeUnsynced,
} from "@kvorum/storage";
import type { Logger } from "@kvorum/telemetry";

/** Above the size of the largest table. */
const MAX_FILE_BYTES = 64 * 1024 * 1024;

export interface TokenFileOwner {
  readonly fileSystem: FileSystem;
  readonly directory: { readonly path: string };
  readonly clusterId: bigint;
  readonly memberId: bigint;
}

export const sha256 = (text: string): string =>
  createHash("sha256").update(text).digest("base64url");

export class TokenFile {
  readonly #fileSystem: FileSystem;
  readonly #path: string;
  readonly #ids: string;
  readonly #logger: Pick<Logger, "warn">;

  constructor(owner: TokenFileOwner, logger: Pick<Logger, "warn">) {
    this.#fileSystem = owner.fileSystem;
    this.#path = dataLayout(owner.directory.path).tokensFile;
    this.#ids = `${owner.clusterId.toString(16)} ${owner.memberId.toString(16)}`;
    this.#logger = logger;
  }

  /** @param wallMs - a time from before the table was built. */
  write(table: string, wallMs: number): void {
    const body = `${this.#ids} ${Math.floor(wallMs)}\n${table}`;
    this.#attempt(() => writeUnsynced(this.#fileSystem, this.#path, `${sha256(body)}\n${body}`));
  }

  /** Reads and deletes the file. Returns null if it is missing or unusable. */
  take(wallMs: number): { readonly table: string; readonly ageMs: number } | null {
    if (this.#fileSystem.status(this.#path) === null) return null;
    const text = this.#attempt(() => {
      try {
        return readSmallFile(this.#fileSystem, this.#path, MAX_FILE_BYTES);
      } finally {
        this.#fileSystem.remove(this.#path);
      }
    });
    if (text === null) return null;
    const [, checksum, body = "", ids, savedMs, table = ""] =
      /^(\S+)\n((\w+ \w+) (\d+)\n(.*))$/s.exec(text) ?? [];
    const ageMs = wallMs - Number(savedMs);
    if (checksum !== sha256(body)) return this.#warn("the file is corrupt");
    if (ids !== this.#ids) return this.#warn("the file belongs to another member");
    if (ageMs < 0) return this.#warn("the system clock is earlier than the file");
    return { table, ageMs };
  }

  #attempt<Result>(action: () => Result): Result | null {
    try {
      return action();
    } catch (error) {
      if (!(error instanceof StorageError || error instanceof CorruptionError)) throw error;
      return this.#warn(error.message);
    }
  }

  #warn(error: string): null {
    this.#logger.warn(
      "failed to keep auth tokens across a restart; clients may have to log in again",
      { path: this.#path, error },
    );
    return null;
  }
}
