/**
 * A connection's pending output in one growable array, so that all responses of an event-loop
 * iteration go out in one write. Arrays come from a pool shared by the server's connections, and an
 * idle connection holds none. To append, callers reserve space, write into `bytes` at `length`, and
 * advance `length` themselves, which avoids a call per field on the hot path.
 */

import { EMPTY_BYTES } from "@kvorum/base";
import { copyBytes, uninitialized } from "./byte-copy.ts";

/**
 * Size classes, starting at 4 KiB and growing by about 4x. The second class holds a whole frame.
 * Arrays over 1 MiB are not pooled.
 */
const CLASS_BYTES: readonly number[] = [4_096, 17_408, 65_536, 262_144, 1_048_576];
/** How many arrays of each size class the pool keeps. This amounts to about 4 MiB per class. */
const CLASS_KEPT: readonly number[] = [1024, 256, 64, 16, 4];

export class BufferPool {
  readonly #free: Uint8Array[][] = CLASS_BYTES.map(() => []);

  /** Returns an uninitialized array of at least `minBytes`. */
  take(minBytes: number): Uint8Array {
    for (let i = 0; i < CLASS_BYTES.length; i++) {
      if (CLASS_BYTES[i]! >= minBytes) {
        return this.#free[i]!.pop() ?? uninitialized(CLASS_BYTES[i]!);
      }
    }
    return uninitialized(minBytes);
  }

  /** Returns an array to the pool. It must no longer be in use. */
  give(bytes: Uint8Array): void {
    const index = CLASS_BYTES.indexOf(bytes.length);
    if (index >= 0 && this.#free[index]!.length < CLASS_KEPT[index]!)
      this.#free[index]!.push(bytes);
  }
}

export class OutputBuffer {
  bytes: Uint8Array = EMPTY_BYTES;
  length = 0;
  readonly #pool: BufferPool;

  constructor(pool: BufferPool) {
    this.#pool = pool;
  }

  /** Reserves `extraBytes` at `length`. This may replace `bytes`. */
  reserve(extraBytes: number): void {
    const need = this.length + extraBytes;
    if (need > this.bytes.length) this.#grow(need);
  }

  #grow(need: number): void {
    const larger = this.#pool.take(Math.max(need, Math.min(this.bytes.length * 2, 1 << 20)));
    if (this.length > 0) larger.set(this.bytes.subarray(0, this.length));
    if (this.bytes.length > 0) this.#pool.give(this.bytes);
    this.bytes = larger;
  }

  /**
   * Appends a copy of `source`. Short inputs use a loop, because a call costs more than copying
   * thirty bytes.
   */
  append(source: Uint8Array): void {
    this.reserve(source.length);
    this.length = copyBytes(source, this.bytes, this.length);
  }

  /** Transfers the array to the caller, which returns it to the pool once it has been written. */
  take(): Uint8Array {
    const bytes = this.bytes;
    this.bytes = EMPTY_BYTES;
    this.length = 0;
    return bytes;
  }

  /** Drops unsent output and returns the array to the pool after the connection is lost. */
  discard(): void {
    if (this.bytes.length > 0) this.#pool.give(this.take());
  }
}
