/**
 * A small, fast PRNG with 128 bits of state (sfc32 by Chris Doty-Humphrey, public domain). It uses
 * 32-bit integer arithmetic, so a seed produces the same sequence on every platform.
 */

import { assert } from "./assert.ts";
import type { Random } from "./ports.ts";

export class SeededRandom implements Random {
  #a: number;
  #b: number;
  #c: number;
  #counter = 1;

  /** @param seed - any safe integer; different seeds give unrelated sequences. */
  constructor(seed: number) {
    assert(Number.isSafeInteger(seed), `seed ${seed} is not a safe integer`);
    this.#a = seed >>> 0;
    this.#b = Math.floor(seed / 0x1_0000_0000) >>> 0;
    this.#c = 0x9e3779b9;
    for (let i = 0; i < 15; i++) this.nextUint32();
  }

  nextUint32(): number {
    const result = (this.#a + this.#b + this.#counter) >>> 0;
    this.#counter = (this.#counter + 1) >>> 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) >>> 0;
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + result) >>> 0;
    return result;
  }

  below(bound: number): number {
    const isBound = Number.isInteger(bound) && bound >= 1 && bound <= 0x1_0000_0000;
    if (!isBound) assert(false, `bound ${bound}`);
    // Rejection sampling keeps the result uniform for bounds that do not divide 2^32.
    const limit = 0x1_0000_0000 - (0x1_0000_0000 % bound);
    for (;;) {
      const value = this.nextUint32();
      if (value < limit) return value % bound;
    }
  }

  /** True with probability numerator / denominator. */
  chance(numerator: number, denominator: number): boolean {
    return this.below(denominator) < numerator;
  }

  /** Returns a random element. The list must not be empty. */
  pick<T>(list: readonly T[]): T {
    return list[this.below(list.length)] as T;
  }

  /** `length` random bytes. */
  bytes(length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    for (let i = 0; i < length; i++) bytes[i] = this.nextUint32() & 0xff;
    return bytes;
  }
}
