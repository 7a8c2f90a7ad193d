/**
 * Opens the new file, and renames it over the old one. Open views keep reading the old file, which
 * is closed after the last of them.
 */

import type { OpenFile } from "../file-system.ts";
import type { LentFile } from "./backend-port.ts";
import { engineFailure } from "./engine-failure.ts";
import type { LmdbEngine } from "./lmdb-engine.ts";
import type { OpenLmdbStore } from "./open-lmdb-store.ts";
import type { StoreSwap } from "./store-swap.ts";

export class RenamingSwap implements StoreSwap {
  readonly #store: OpenLmdbStore;

  constructor(store: OpenLmdbStore) {
    this.#store = store;
  }

  lendFile(): LentFile | null {
    // Do not lend the file while a rename is pending. The rename waits for all borrowers, so a
    // steady stream of borrowers could delay a defragmentation or a snapshot indefinitely.
    return this.#store.isRenamePending ? null : this.#store.lendFile();
  }

  async installCompactCopy(path: string): Promise<void> {
    const store = this.#store;
    const { files, lifetime } = store;
    let engine: LmdbEngine | null = null;
    let oldFile: OpenFile;
    try {
      await store.returned();
      engine = store.openOther(path);
      oldFile = store.holdFile();
    } catch (error) {
      await engine?.close();
      files.removeCopy(path);
      throw engineFailure("copy", files.path, error);
    }
    try {
      files.takeName(path);
      files.syncNames();
    } catch (error) {
      // Once the copy has been renamed, the path could refer to the old or the new file, now or
      // after a crash. It is then not safe to commit to either one.
      const isUnchanged = files.hasCopy(path);
      const failure = engineFailure("replace", files.path, error);
      if (!isUnchanged) lifetime.fail(failure);
      oldFile.close();
      await engine.close();
      if (isUnchanged) files.removeCopy(path);
      throw failure;
    }
    this.#switchTo(engine, oldFile);
  }

  async installSnapshot(path: string, switched: () => void): Promise<void> {
    const store = this.#store;
    await store.returned();
    store.lifetime.assertUsable();
    const engine = store.openOther(path);
    const oldFile = store.holdFile();
    try {
      store.files.takeName(path);
      store.files.syncNames();
    } catch (error) {
      oldFile.close();
      throw error;
    }
    this.#switchTo(engine, oldFile);
    switched();
  }

  /**
   * @param oldFile - a handle to the old file, which is closed after the old engine. Without this
   *   handle, closing the engine would free gigabytes of disk space on this thread.
   */
  #switchTo(engine: LmdbEngine, oldFile: OpenFile): void {
    const { records: old, files, lifetime } = this.#store;
    this.#store.switchTo(engine);
    old.whenUnread(() => {
      old.engine
        .close()
        .finally(() => oldFile.close())
        .catch((error: unknown) => {
          lifetime.fail(engineFailure("close the old file of", files.path, error));
        });
    });
  }
}
