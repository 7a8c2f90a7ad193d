/**
 * A store's file while a backend has it open: the records behind its name at present, who else opens
 * it by that name, and how another file takes its place.
 */

import type { OpenFile } from "../file-system.ts";
import type { BackendView, LentFile } from "./backend-port.ts";
import { engineFailure, openFailure } from "./engine-failure.ts";
import { LmdbEngine } from "./lmdb-engine.ts";
import type { LmdbLifetime } from "./lmdb-lifetime.ts";
import { LmdbRecords } from "./lmdb-records.ts";
import type { LmdbStoreFiles } from "./lmdb-store-files.ts";

interface StoreSizes {
  readonly sizeBytes: number;
  readonly sizeInUseBytes: number;
}

export class OpenLmdbStore {
  readonly files: LmdbStoreFiles;
  readonly lifetime: LmdbLifetime;
  /** False: commits are not synced, and nothing survives a power cut. */
  readonly isSynced: boolean;
  /** Of the file that has the store's name. */
  records: LmdbRecords;
  readonly #expectedBytes: number | undefined;
  #sizes: StoreSizes | null = null;
  /** Called after each commit. */
  readonly commitListeners: Set<() => void> = new Set();
  /** Whether `returned` is waiting. */
  isRenamePending = false;
  #lentCount = 0;
  /** Who waits to give the name to another file. */
  readonly #afterLending: (() => void)[] = [];

  constructor(
    engine: LmdbEngine,
    options: {
      files: LmdbStoreFiles;
      lifetime: LmdbLifetime;
      isSynced: boolean;
      expectedBytes: number | undefined;
    },
  ) {
    this.files = options.files;
    this.lifetime = options.lifetime;
    this.isSynced = options.isSynced;
    this.#expectedBytes = options.expectedBytes;
    this.records = new LmdbRecords(engine, options.files.path);
  }

  openView(): BackendView {
    this.lifetime.assertUsable();
    return this.records.openView();
  }

  /** As the last commit left them. */
  sizes(): StoreSizes {
    if (this.#sizes === null) {
      this.lifetime.assertUsable();
      this.#sizes = this.records.engine.sizes();
    }
    return this.#sizes;
  }

  /** Lets reads see a commit that was finished. */
  renew(): void {
    this.records.engine.renewReads();
    this.#sizes = null;
    for (const listener of this.commitListeners) listener();
  }

  /** The file keeps the store's name until it is released. */
  lendFile(): LentFile {
    this.lifetime.assertUsable();
    this.#lentCount++;
    let isLent = true;
    return {
      path: this.files.path,
      release: () => {
        if (!isLent) return;
        isLent = false;
        if (--this.#lentCount > 0) return;
        for (const proceed of this.#afterLending.splice(0)) proceed();
      },
    };
  }

  /** Resolves when nobody opens the file by its name; true until something else runs. */
  async returned(): Promise<void> {
    this.isRenamePending = true;
    while (this.#lentCount > 0) {
      await new Promise<void>((resolve) => {
        this.#afterLending.push(resolve);
      });
    }
    this.isRenamePending = false;
  }

  /** Opens another file, which may take the place of this one. */
  openOther(path: string): LmdbEngine {
    const expectedBytes = this.#expectedBytes;
    try {
      return new LmdbEngine({ path, isSynced: this.isSynced, expectedBytes });
    } catch (error) {
      throw openFailure(path, error, expectedBytes);
    }
  }

  /** For `switchTo`, before another file takes the name. */
  holdFile(): OpenFile {
    return this.files.fileSystem.open(this.files.path, "read");
  }

  /**
   * Reads and writes go to `engine` from now on; open views stay with the old one.
   * @param oldFile - closed behind the old engine, which would otherwise free gigabytes on this thread
   */
  switchTo(engine: LmdbEngine, oldFile: OpenFile): void {
    const old = this.records;
    this.records = new LmdbRecords(engine, this.files.path);
    this.#sizes = null;
    old.whenUnread(() => {
      old.engine
        .close()
        .finally(() => oldFile.close())
        .catch((error: unknown) => {
          this.lifetime.fail(engineFailure("close the old file of", this.files.path, error));
        });
    });
  }
}
