/**
 * Arena allocator for a batch's stored values. Chunks are filled sequentially and reused once the
 * batch is written. A put therefore only copies the value and creates a view, without a large
 * allocation.
 */

import { BATCH_CHUNK_BYTES } from "../limits.ts";
import { CHECKSUM_BYTES, writeChecksum } from "./stored-value.ts";

const SPARE_CHUNKS = 6;

export class ValueArena {
  #chunk: Uint8Array = new Uint8Array(0);
  #used = 0;
  #chunks: Uint8Array[] = [];
  #spare: Uint8Array[] = [];

  /** Copies `value` and appends the checksum. The result is valid until its chunk is reclaimed. */
  store(value: Uint8Array, checksum: number): Uint8Array {
    const length = value.length + CHECKSUM_BYTES;
    if (length > BATCH_CHUNK_BYTES) {
      const own = new Uint8Array(length);
      own.set(value);
      writeChecksum(own, value.length, checksum);
      return own;
    }
    if (this.#used + length > this.#chunk.length) {
      this.#chunk = this.#spare.pop() ?? new Uint8Array(BATCH_CHUNK_BYTES);
      this.#chunks.push(this.#chunk);
      this.#used = 0;
    }
    const chunk = this.#chunk;
    const at = this.#used;
    chunk.set(value, at);
    writeChecksum(chunk, at + value.length, checksum);
    this.#used = at + length;
    return new Uint8Array(chunk.buffer, at, length);
  }

  /** Resets the arena and returns the chunks filled so far. */
  detach(): Uint8Array[] {
    const chunks = this.#chunks;
    this.#chunks = [];
    this.#chunk = new Uint8Array(0);
    this.#used = 0;
    return chunks;
  }

  /** Puts chunks back into the pool. The chunks must no longer be in use. */
  reclaim(chunks: Uint8Array[]): void {
    for (const chunk of chunks) if (this.#spare.length < SPARE_CHUNKS) this.#spare.push(chunk);
  }
}
