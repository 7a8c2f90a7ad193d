/**
 * Reads fields of known length from a stream of arbitrarily split chunks.
 *
 * A field within one chunk is returned as a view of that chunk. A field that spans chunks is copied
 * into a separate buffer, which beyond 2 MiB grows with the bytes received, not the declared length. A
 * view keeps its whole chunk in memory. That is acceptable because a socket chunk holds at most 64
 * KiB, and consists mostly of entries that the Raft log retains for about as long anyway.
 */

import { EMPTY_BYTES } from "@kvorum/base";

/** Thrown if a stream contains malformed frames. */
export class FrameError extends Error {
  override readonly name = "FrameError";
}

/** Holds the largest entry under the default request size limit, which then needs no second copy. */
const FIRST_GATHERED_BYTES = 2 << 20;
const TWO_32 = 0x1_0000_0000;

export class FrameCursor {
  #chunk: Uint8Array | null = null;
  #position = 0;
  #gathered: Uint8Array | null = null;
  #gatheredBytes = 0;

  /** Supplies the next chunk. The previous chunk must have been fully consumed. */
  feed(chunk: Uint8Array): void {
    // Creating a view of a plain Uint8Array is much cheaper than creating a view of a Buffer, and
    // each entry needs three views.
    this.#chunk = new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length);
    this.#position = 0;
  }

  /**
   * Returns the next `length` bytes, or null if more input is needed. If the result is null, the
   * next call must pass the same length.
   */
  take(length: number): Uint8Array | null {
    const chunk = this.#chunk;
    if (chunk === null) return null;
    const position = this.#position;
    const available = chunk.length - position;
    if (this.#gathered === null && available >= length) {
      this.#position = position + length;
      return chunk.subarray(position, position + length);
    }
    if (available === 0) {
      this.#chunk = null;
      return null;
    }
    const missing = length - this.#gatheredBytes;
    const count = Math.min(missing, available);
    const gathered = this.#room(length, count);
    gathered.set(chunk.subarray(position, position + count), this.#gatheredBytes);
    this.#gatheredBytes += count;
    if (count < missing) {
      this.#chunk = null;
      return null;
    }
    this.#position = position + count;
    this.#gathered = null;
    this.#gatheredBytes = 0;
    return gathered;
  }

  /**
   * Returns the next byte, or -1 if more input is needed. Must not be called during a partial
   * take().
   */
  takeByte(): number {
    const chunk = this.#chunk;
    if (chunk === null || this.#position >= chunk.length) return -1;
    return chunk[this.#position++]!;
  }

  /** Returns the unconsumed rest of the chunk. Must not be called during a partial take(). */
  takeRest(): Uint8Array {
    const chunk = this.#chunk;
    this.#chunk = null;
    return chunk === null ? EMPTY_BYTES : chunk.subarray(this.#position);
  }

  /**
   * Returns a buffer that can hold the bytes gathered so far plus `count` more. Its size never
   * exceeds `length`.
   */
  #room(length: number, count: number): Uint8Array {
    const held = this.#gatheredBytes;
    const gathered = this.#gathered;
    if (gathered !== null && held + count <= gathered.length) return gathered;
    let capacity = gathered === null ? FIRST_GATHERED_BYTES : gathered.length * 2;
    while (capacity < held + count) capacity *= 2;
    const grown = new Uint8Array(Buffer.allocUnsafeSlow(Math.min(length, capacity)).buffer);
    if (gathered !== null) grown.set(gathered.subarray(0, held));
    this.#gathered = grown;
    return grown;
  }
}

/**
 * Decodes a big-endian 64-bit integer.
 *
 * @throws FrameError if it is beyond 2^53.
 */
export function uint64Of(bytes: Uint8Array): number {
  const high = bytes[0]! * 0x100_0000 + ((bytes[1]! << 16) | (bytes[2]! << 8) | bytes[3]!);
  const low = bytes[4]! * 0x100_0000 + ((bytes[5]! << 16) | (bytes[6]! << 8) | bytes[7]!);
  if (high >= 0x20_0000) throw new FrameError("number exceeds 2^53 in a frame");
  return high * TWO_32 + low;
}
