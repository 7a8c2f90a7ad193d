/**
 * Verifies consecutive copies of stored records in one pass, even with short caller-written fields
 * between them. The checksum of the whole run is derived from the records' checksums. A native call
 * per record would cost more than computing the checksum.
 */

import { carryCrc32c, crc32cRange, EMPTY_BYTES } from "@kvorum/base";
import { fastCrc32cRange } from "../checksum.ts";

/** A larger gap between two copies starts a new run. */
const GAP_BYTES = 32;

export class CheckedCopies {
  /** The current run of adjacent copies and its expected checksum. */
  #target: Uint8Array = EMPTY_BYTES;
  #start = 0;
  #end = 0;
  #checksum = 0;
  #areRight = true;

  /**
   * Adds the copy at `target[at..end]`, whose checksum, continued from `seed`, should equal
   * `checksum`. The preceding bytes must not change until they are verified.
   */
  add(target: Uint8Array, at: number, end: number, seed: number, checksum: number): void {
    const gap = at - this.#end;
    if (target !== this.#target || gap < 0 || gap > GAP_BYTES) {
      this.#endRun();
      this.#target = target;
      this.#start = this.#end = at;
      this.#checksum = 0;
    }
    const before = crc32cRange(target, this.#end, at, this.#checksum);
    this.#checksum = (checksum ^ carryCrc32c(before ^ seed, end - at)) >>> 0;
    this.#end = end;
  }

  /** Whether all copies added since the last call match their checksums. */
  areRight(): boolean {
    this.#endRun();
    this.#target = EMPTY_BYTES;
    this.#start = this.#end = this.#checksum = 0;
    const areRight = this.#areRight;
    this.#areRight = true;
    return areRight;
  }

  #endRun(): void {
    if (this.#start === this.#end) return;
    if (fastCrc32cRange(this.#target, this.#start, this.#end, 0) !== this.#checksum) {
      this.#areRight = false;
    }
  }
}
