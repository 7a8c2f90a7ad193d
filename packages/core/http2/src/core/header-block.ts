/**
 * Accumulates a header block that spans CONTINUATION frames (RFC 9113 section 4.3). Blocks that fit
 * in one HEADERS frame bypass this class. The connection enforces the frame count and time limits.
 */

import { EMPTY_BYTES } from "@kvorum/base";
import { uninitialized } from "./byte-copy.ts";

const FIRST_BLOCK_BYTES = 1_024;

export class HeaderBlock {
  /** The block's stream ID, or 0 if no block is open. */
  streamId = 0;
  endsStream = false;
  /** When the block's HEADERS frame arrived. */
  sinceMs = 0;
  continuationsCount = 0;
  #bytes: Uint8Array = EMPTY_BYTES;
  #length = 0;

  get isOpen(): boolean {
    return this.streamId !== 0;
  }

  /** Bytes of buffer memory retained. */
  get keptBytes(): number {
    return this.#bytes.length;
  }

  /**
   * Starts a header block when a HEADERS frame lacks END_HEADERS. Only CONTINUATION frames are
   * allowed until the block is complete.
   */
  open(streamId: number, endsStream: boolean, nowMs: number): void {
    this.streamId = streamId;
    this.endsStream = endsStream;
    this.sinceMs = nowMs;
    this.continuationsCount = 0;
    this.#length = 0;
  }

  /** Appends a copy of `buffer[start, end)`. */
  append(buffer: Uint8Array, start: number, end: number): void {
    const need = this.#length + end - start;
    if (need > this.#bytes.length) {
      const larger = uninitialized(Math.max(need, FIRST_BLOCK_BYTES));
      larger.set(this.#bytes.subarray(0, this.#length));
      this.#bytes = larger;
    }
    this.#bytes.set(buffer.subarray(start, end), this.#length);
    this.#length = need;
  }

  /** Closes the block and returns its bytes, which the caller then owns. */
  take(): Uint8Array {
    const block = this.#bytes.subarray(0, this.#length);
    this.release();
    return block;
  }

  /** Discards the open block. */
  release(): void {
    this.streamId = 0;
    this.#bytes = EMPTY_BYTES;
    this.#length = 0;
  }
}
