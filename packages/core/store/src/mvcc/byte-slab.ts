/**
 * A slab allocator for small, short-lived byte arrays, such as response bodies and records waiting
 * to be written to a batch. Allocating a separate typed array for each would be far more expensive.
 * A slab stays in memory as long as any array allocated from it is referenced. Sizes above a
 * quarter of a slab get a dedicated allocation, so that a small array cannot pin much memory.
 */

import { SLAB_BYTES } from "./limits.ts";

export class ByteSlab {
  /**
   * The buffer holding the last reservation. The caller must fill it immediately and not modify it
   * afterwards.
   */
  bytes: Uint8Array = new Uint8Array(0);
  /** First byte of the last reservation in `bytes`. */
  offset = 0;
  #slab: Uint8Array = new Uint8Array(0);
  #used = 0;

  /** Reserves `sizeBytes` bytes. The caller fills `bytes` starting at `offset`. */
  reserve(sizeBytes: number): void {
    if (this.#used + sizeBytes > this.#slab.length) {
      if (sizeBytes > SLAB_BYTES >>> 2) {
        this.bytes = new Uint8Array(sizeBytes);
        this.offset = 0;
        return;
      }
      this.#slab = new Uint8Array(SLAB_BYTES);
      this.#used = 0;
    }
    this.bytes = this.#slab;
    this.offset = this.#used;
    this.#used += sizeBytes;
  }

  /** Reserves and returns a view of `sizeBytes`. */
  take(sizeBytes: number): Uint8Array {
    this.reserve(sizeBytes);
    return this.bytes.subarray(this.offset, this.offset + sizeBytes);
  }
}
