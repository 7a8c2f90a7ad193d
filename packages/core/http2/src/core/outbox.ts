/**
 * Growable buffer for a stream's outgoing bytes that are blocked by flow control or socket
 * backpressure.
 */

import { EMPTY_BYTES } from "@kvorum/base";
import { copyBytes, uninitialized } from "./byte-copy.ts";

export class Outbox {
  #bytes: Uint8Array = EMPTY_BYTES;
  #start = 0;
  #end = 0;
  /** How to close the local side of the stream once the buffer is drained. */
  ending: OutboxEnding = null;
  /** When bytes were last sent or first queued. Used for the stall timeout. */
  progressMs = 0;

  get length(): number {
    return this.#end - this.#start;
  }

  /** True if the bytes are borrowed from a caller that is waiting for them to be sent. */
  isLent = false;

  /**
   * Borrows `bytes` without copying. The outbox must be empty, and the caller must not modify
   * `bytes` until they have been sent.
   */
  lend(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#start = 0;
    this.#end = bytes.length;
    this.isLent = true;
  }

  /** Copies the unsent borrowed bytes, so that their owner no longer has to wait. */
  endLoan(): void {
    if (this.isLent) this.reserve(0);
  }

  /**
   * Reserves space and returns the write position, `target[offset...]`. Call `advance` after
   * writing.
   */
  reserve(extraBytes: number): { target: Uint8Array; offset: number } {
    const need = this.length + extraBytes;
    if (this.isLent || this.#end + extraBytes > this.#bytes.length) {
      if (!this.isLent && need <= this.#bytes.length && this.#start >= this.#bytes.length >>> 1) {
        this.#bytes.copyWithin(0, this.#start, this.#end);
      } else {
        const larger = uninitialized(Math.max(need, Math.min(2 * need, need + 65_536)));
        larger.set(this.#bytes.subarray(this.#start, this.#end));
        this.#bytes = larger;
        this.isLent = false;
      }
      this.#end -= this.#start;
      this.#start = 0;
    }
    return { target: this.#bytes, offset: this.#end };
  }

  advance(bytesCount: number): void {
    this.#end += bytesCount;
  }

  /** Moves the first `bytesCount` bytes to `target[offset...]`. */
  moveTo(target: Uint8Array, offset: number, bytesCount: number): void {
    copyBytes(this.#bytes.subarray(this.#start, this.#start + bytesCount), target, offset);
    this.#start += bytesCount;
  }
}

/** How the stream closes: with trailers, with END_STREAM on DATA ("end"), or not yet (null). */
export type OutboxEnding = { readonly trailers: Uint8Array } | "end" | null;
