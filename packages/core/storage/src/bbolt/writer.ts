/**
 * Writes a bbolt file to disk. The meta pages are written last, so an interrupted write does not
 * leave a valid file.
 */

import { BackgroundSync } from "@kvorum/base";
import type { OpenFile } from "../file-system.ts";
import { BboltEncoder } from "./encoder.ts";

export class BboltWriter extends BboltEncoder {
  /** During a large export, the caller should report `sizeBytes` to it periodically. */
  readonly sync: BackgroundSync;
  readonly #file: OpenFile;

  /** @param options.file - an empty file that is open for writing. */
  constructor({ file, pageBytes }: { file: OpenFile; pageBytes?: number }) {
    super((offset, pages) => file.write(offset, pages), pageBytes);
    this.#file = file;
    this.sync = new BackgroundSync(file);
  }

  /**
   * Writes the root and the meta pages, and syncs the file. Resolves with the file size in bytes.
   */
  async finish(): Promise<number> {
    const metaPages = this.end();
    // All pages that the meta pages reference must be durable before the meta pages are written.
    await this.sync.finish();
    this.#file.write(0, metaPages);
    await this.sync.finish();
    return this.sizeBytes;
  }
}
