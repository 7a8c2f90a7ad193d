/** Bytes of one stream that wait for flow control or for room on the socket, in one growing array. */

import { EMPTY_BYTES } from "@kvorum/base";
import { copyBytes, uninitialized } from "./byte-copy.ts";

export class Outbox {
  #bytes: Uint8Array = EMPTY_BYTES;
  #start = 0;
  #end = 0;
  /** What closes our side of the stream once the bytes are gone. */
  ending: OutboxEnding = null;
  /** When bytes last left, or the first ones came; for the stall limit. */
  progressMs = 0;

  get length(): number {
    return this.#end - this.#start;
  }

  /** The bytes are still another's, who waits for them to be gone. */
  isLent = false;

  /** Takes bytes that their owner leaves as they are until they are gone; there must be none yet. */
  lend(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#start = 0;
    this.#end = bytes.length;
    this.isLent = true;
  }

  /** Copies what is left of lent bytes: their owner does not wait for them any longer. */
  endLoan(): void {
    if (this.isLent) this.reserve(0);
  }

  /** Makes room and returns where to write: `target[offset...]`; follow with `advance`. */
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

/** A trailers block, an empty end, or still open. */
export type OutboxEnding = { readonly trailers: Uint8Array } | "end" | null;
