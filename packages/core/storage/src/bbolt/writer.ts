/**
 * Writes a bbolt file to disk. The meta pages are written last, so an interrupted write does not
 * leave a valid file.
 */

import type { OpenFile } from "../file-system.ts";
import { BboltEncoder } from "./encoder.ts";

export class BboltWriter extends BboltEncoder {
  readonly #file: OpenFile;
  #syncedBytes = 0;

  /** @param options.file - an empty file that is open for writing. */
  constructor({ file, pageBytes }: { file: OpenFile; pageBytes?: number }) {
    super((offset, pages) => file.write(offset, pages), pageBytes);
    this.#file = file;
  }

  /** Bytes added since the last sync. During a large export, the caller should sync periodically. */
  get unsyncedBytes(): number {
    return this.sizeBytes - this.#syncedBytes;
  }

  /** Syncs the written data without blocking this thread. */
  sync(): Promise<void> {
    this.#syncedBytes = this.sizeBytes;
    return new Promise((resolve, reject) => {
      this.#file.syncAsync((error) => (error === null ? resolve() : reject(error)));
    });
  }

  /**
   * Writes the root and the meta pages, and syncs the file. Resolves with the file size in bytes.
   */
  async finish(): Promise<number> {
    const metaPages = this.end();
    // All pages that the meta pages reference must be durable before the meta pages are written.
    await this.sync();
    this.#file.write(0, metaPages);
    await this.sync();
    return this.sizeBytes;
  }
}
