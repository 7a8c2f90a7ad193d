/**
 * Generates cluster-unique request IDs: the low 16 bits of the member ID, then 40 bits of the start
 * time in Unix milliseconds, then an 8-bit counter that carries into the time bits.
 * docs/spec/apply.md 2.1.
 */

const COUNTER_SPACE = 2 ** 48;

export class RequestIds {
  /** Bits 63..48, as a number below 2^16. */
  readonly prefix: number;
  readonly #base: bigint;
  /** Bits 47..0. */
  #low: number;

  constructor(memberId: bigint, startMs: number) {
    this.prefix = Number(memberId & 0xffffn);
    this.#base = BigInt(this.prefix) << 48n;
    this.#low = (Math.floor(startMs) % 2 ** 40) * 256;
  }

  /** Returns the next full ID. Its low 48 bits come from `nextLow`. */
  next(): bigint {
    return this.#base | BigInt(this.nextLow());
  }

  /** Returns the low 48 bits of the next ID. Cheaper than `next`, for the hot path. */
  nextLow(): number {
    this.#low = (this.#low + 1) % COUNTER_SPACE;
    return this.#low;
  }

  /** Returns a unique eight-byte context for a read index request. */
  nextContext(): Uint8Array {
    const context = new Uint8Array(8);
    new DataView(context.buffer).setBigUint64(0, this.next());
    return context;
  }

  /** Returns a positive, non-zero ID for a lease whose client did not specify one. */
  nextLeaseId(): bigint {
    for (;;) {
      const id = this.next() & 0x7fff_ffff_ffff_ffffn;
      if (id !== 0n) return id;
    }
  }
}

/** Combines the two parts of a request ID. */
export function requestIdOf({
  prefix,
  low,
}: {
  readonly prefix: number;
  readonly low: number;
}): bigint {
  return (BigInt(prefix) << 48n) | BigInt(low);
}
