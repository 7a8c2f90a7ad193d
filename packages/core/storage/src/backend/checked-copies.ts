/**
 * Verifies a run of consecutively copied records with a single checksum call. The overhead of one
 * native call per record would exceed the cost of computing the checksums. The expected checksum of
 * the run is derived from the records' checksums. The caller may write short fields between the
 * records.
 */

import { carryCrc32c, crc32cRange, EMPTY_BYTES } from "@kvorum/base";
import { fastCrc32cRange } from "../checksum.ts";

/** If the gap between two copies is larger than this, a new run starts. */
const GAP_BYTES = 32;

export class CheckedCopies {
  /** The current run of adjacent copies and its expected checksum. */
  #target: Uint8Array = EMPTY_BYTES;
  #start = 0;
  #end = 0;
  #checksum = 0;
  #areRight = true;

  /**
   * Adds the record that was copied to `target[at..end]`. `checksum` is the record's expected
   * checksum, computed with `seed` as the initial value. The caller must not modify the preceding
   * bytes until they have been verified.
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
