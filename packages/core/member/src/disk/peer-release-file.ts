/**
 * Stores the last known release of each peer in `member/kvorum.peers`, as JSON. The record is local
 * to this member, so it is kept outside the store, which a snapshot replaces. A member can run
 * without the file, so a failure to read or write it is only logged.
 */

import { dirname } from "node:path";
import type { PeerRelease } from "@kvorum/peer";
import {
  dataLayout,
  type FileSystem,
  readSmallFile,
  replaceDurably,
  StorageError,
  writeUnsynced,
} from "@kvorum/storage";
import { memberIdText } from "@kvorum/store";
import type { Logger } from "@kvorum/telemetry";

interface Dependencies {
  readonly fileSystem: FileSystem;
  readonly logger: Pick<Logger, "warn">;
}

export class PeerReleaseFile {
  readonly #dependencies: Dependencies;
  readonly #path: string;

  constructor(dataDirectory: string, dependencies: Dependencies) {
    this.#dependencies = dependencies;
    this.#path = dataLayout(dataDirectory).peersFile;
  }

  /** Returns an empty map if the file is missing or unreadable. */
  read(): Map<bigint, PeerRelease> {
    const { fileSystem, logger } = this.#dependencies;
    const path = this.#path;
    try {
      return parse(readSmallFile(fileSystem, path) ?? "[]");
    } catch (error) {
      if (!(error instanceof StorageError || error instanceof SyntaxError)) throw error;
      logger.warn("failed to read the peers' releases", { path, error: error.message });
      return new Map();
    }
  }

  /** Replaces the file atomically and durably. */
  write(releases: ReadonlyMap<bigint, PeerRelease>): void {
    this.#replace(releases, true);
  }

  /**
   * Like `write`, but syncs in the background, because a slow disk must not stall Raft. A power
   * failure before the sync can leave the file unreadable.
   *
   * If an open file cannot be replaced, this is the same as `write`. A background sync keeps the
   * file open, so the next update would be lost.
   *
   * @returns whether the file was replaced.
   */
  update(releases: ReadonlyMap<bigint, PeerRelease>): boolean {
    return this.#replace(releases, !this.#dependencies.fileSystem.rules.canMoveOpenFiles);
  }

  #replace(releases: ReadonlyMap<bigint, PeerRelease>, blocks: boolean): boolean {
    const { fileSystem } = this.#dependencies;
    const temporary = `${this.#path}.tmp`;
    const records = [...releases].map(([id, { server, isKvorum }]) => ({
      id: memberIdText(id),
      server,
      isKvorum,
    }));
    const text = `${JSON.stringify(records)}\n`;
    try {
      if (blocks) replaceDurably(fileSystem, { path: this.#path, temporary }, text);
      else {
        writeUnsynced(fileSystem, temporary, text);
        fileSystem.rename({ from: temporary, to: this.#path });
        this.#syncInBackground();
      }
      return true;
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      this.#logFailure(error);
      return false;
    }
  }

  #syncInBackground(): void {
    const { fileSystem } = this.#dependencies;
    const file = fileSystem.open(this.#path, "write");
    file.syncAsync((error) => {
      file.close();
      this.#logFailure(error);
    });
    fileSystem.syncDirectoryAsync(dirname(this.#path), (error) => this.#logFailure(error));
  }

  #logFailure(error: Error | null): void {
    if (error === null) return;
    const fields = { path: this.#path, error: error.message };
    this.#dependencies.logger.warn("failed to save the peers' releases", fields);
  }
}

/** @throws SyntaxError */
function parse(json: string): Map<bigint, PeerRelease> {
  const records: unknown = JSON.parse(json);
  if (!Array.isArray(records)) throw new SyntaxError("expected an array");
  return new Map(
    records.map((record: { readonly [name: string]: unknown } | null) => {
      const { id, server, isKvorum } = record ?? {};
      if (typeof id !== "string" || typeof server !== "string") {
        throw new SyntaxError("a record has no ID or version");
      }
      return [BigInt(`0x${id}`), { server, isKvorum: isKvorum === true }];
    }),
  );
}
