/**
 * Byte array allocation and copying. This package uses only plain Uint8Arrays, never Buffers.
 * Although Buffer is a subclass of Uint8Array, its `slice` returns a view, whereas callers expect a
 * copy.
 */

import { copySharedBytes } from "@kvorum/base";

/** Allocates an uninitialized, unpooled array. The caller must overwrite its contents. */
export function uninitialized(length: number): Uint8Array {
  return new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
}

/** Returns the same bytes as a plain Uint8Array, without copying. */
export function plainView(bytes: Uint8Array): Uint8Array {
  return bytes instanceof Buffer
    ? new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    : bytes;
}

/** Up to this size, a byte loop is faster than calling `set`. */
const SMALL_COPY_BYTES = 48;
/** Above this size, it is worth checking whether the source is shared memory. */
const LARGE_COPY_BYTES = 1_024;

/**
 * Copies all of `source` to `target[offset...]` and returns the offset after the last byte written.
 */
export function copyBytes(source: Uint8Array, target: Uint8Array, offset: number): number {
  const length = source.length;
  if (length > LARGE_COPY_BYTES && source.buffer instanceof SharedArrayBuffer) {
    copySharedBytes(source, target, offset);
  } else if (length > SMALL_COPY_BYTES) {
    target.set(source, offset);
  } else {
    for (let i = 0; i < length; i++) target[offset + i] = source[i]!;
  }
  return offset + length;
}

const SLAB_BYTES = 8_192;
const MAX_SLAB_COPY_BYTES = 1_024;

/**
 * Copies small messages into shared slabs, because allocating an array per message costs ten times
 * as much. A retained copy keeps its whole 8 KiB slab alive.
 */
export class SlabCopier {
  #slab: Uint8Array = new Uint8Array(0);
  #used = 0;

  copy(source: Uint8Array): Uint8Array {
    const length = source.length;
    if (length > MAX_SLAB_COPY_BYTES) {
      const copy = uninitialized(length);
      copy.set(source);
      return copy;
    }
    if (this.#used + length > this.#slab.length) {
      this.#slab = uninitialized(SLAB_BYTES);
      this.#used = 0;
    }
    const offset = this.#used;
    this.#used = copyBytes(source, this.#slab, offset);
    return this.#slab.subarray(offset, this.#used);
  }
}
