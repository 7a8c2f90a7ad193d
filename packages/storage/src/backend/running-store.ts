/**
 * The store of a member that runs in another process: what that has committed, read beside it. The
 * engine's lock file tells the member which pages are still being read.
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

  /** Of the last commit; 0: nothing was applied yet. */
  appliedIndex(): number {
    this.#engine.renewReads();
    const bytes = this.#engine.get("meta", metaKeys.consistentIndex, null);
    return bytes === undefined ? 0 : readUint64(bytes, 0);
  }

  /** Writes the last commit as a store of its own; not synced. Rejects with a StorageError. */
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
