/** Reads parts of a file into reused memory, and reads ahead while the accesses are sequential. */

import { EMPTY_BYTES } from "@kvorum/base";
import type { OpenFile } from "./file-system.ts";
import { VERIFY_READ_AHEAD_BYTES } from "./limits.ts";

/** An access that skips at most this many bytes is treated as sequential. */
const MAX_GAP_BYTES = 16 << 10;

export class ReadWindow {
  readonly #file: Pick<OpenFile, "read">;
  readonly #buffers: Uint8Array[] = [EMPTY_BYTES, EMPTY_BYTES];
  #bytes: Uint8Array = EMPTY_BYTES;
  #offset = 0;

  constructor(file: Pick<OpenFile, "read">) {
    this.#file = file;
  }

  /**
   * Returns `length` bytes at `offset`, or fewer at the end of the file. The last two results are
   * valid; earlier ones may have been overwritten.
   */
  read(offset: number, length: number): Uint8Array {
    const end = this.#offset + this.#bytes.length;
    if (offset < this.#offset || offset + length > end) {
      const isSequential = offset >= this.#offset && offset <= end + MAX_GAP_BYTES;
      const aheadBytes = Math.min(VERIFY_READ_AHEAD_BYTES, 2 * (offset + length - this.#offset));
      const readBytes = Math.max(length, isSequential ? aheadBytes : 0);
      const buffers = this.#buffers.reverse();
      if (buffers[0]!.length < readBytes) buffers[0] = new Uint8Array(readBytes);
      this.#bytes = this.#file.read(offset, readBytes, buffers[0]);
      this.#offset = offset;
    }
    const start = offset - this.#offset;
    return this.#bytes.subarray(start, start + length);
  }
}
