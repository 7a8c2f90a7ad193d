/**
 * Reads the committed data of a member that is running in another process. LMDB's lock file keeps
 * the member from reusing pages that are still being read.
 */

import type { FileSystem } from "../file-system.ts";
import { readUint64 } from "./buckets.ts";
import { engineFailure, openFailure } from "./engine-failure.ts";
import { LmdbEngine } from "./lmdb-engine.ts";
import { checkLmdbFile } from "./lmdb-file.ts";
import { metaKeys } from "./meta-keys.ts";

export class RunningStore {
  readonly #path: string;
  readonly #engine: LmdbEngine;

  /** @throws StorageError `engine-failed`; CorruptionError */
  static open({ fileSystem, path }: { fileSystem: FileSystem; path: string }): RunningStore {
    checkLmdbFile(fileSystem, path, "directory");
    try {
      return new RunningStore(path, new LmdbEngine({ path, readOnly: true }));
    } catch (error) {
      throw openFailure(path, error);
    }
  }

  private constructor(path: string, engine: LmdbEngine) {
    this.#path = path;
    this.#engine = engine;
  }

  /** The applied index of the last commit, or 0 if nothing has been applied. */
  appliedIndex(): number {
    this.#engine.renewReads();
    const bytes = this.#engine.get("meta", metaKeys.consistentIndex, null);
    return bytes === undefined ? 0 : readUint64(bytes, 0);
  }

  /**
   * Copies the last commit to a new store file, without syncing it. Rejects with a StorageError.
   */
  async copy(to: string): Promise<void> {
    try {
      await this.#engine.copyCompact(to);
    } catch (error) {
      throw engineFailure("copy", this.#path, error);
    }
  }

  close(): Promise<void> {
    return this.#engine.close();
  }
}
