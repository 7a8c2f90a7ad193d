/**
 * Spreads out lease expiries after a leader change has restarted all leases at the same time. Each
 * second holds a limited number of expiries, and the overflow moves to later seconds. An expiry is
 * never moved earlier.
 *
 * Seconds that are a multiple of `SECONDS` apart share a slot, which bounds memory and the time per
 * step for any TTL. As a result, a lease may expire later than necessary.
 */

/**
 * Number of one-second slots. Must be a power of two and at most 2^16 (18 hours). Together, the
 * slots have capacity for far more leases than a member can hold.
 */
const SECONDS = 65_536;
const MASK = SECONDS - 1;

export class EndSpread {
  readonly #endsPerSecond: number;
  readonly #taken = new Uint16Array(SECONDS);
  /**
   * For each full slot, the number of slots that a search can skip, all of which are full. The
   * value is 0 for a slot with free capacity.
   */
  readonly #skips = new Uint16Array(SECONDS);

  constructor(endsPerSecond: number) {
    this.#endsPerSecond = endsPerSecond;
  }

  /**
   * Reserves one expiry in the first second at or after `requested` that has capacity, and returns
   * that second.
   */
  take(requested: number): number {
    const place = this.#placeFrom(requested & MASK);
    if (++this.#taken[place]! === this.#endsPerSecond) this.#skips[place] = 1;
    return requested + ((place - requested) & MASK);
  }

  #placeFrom(first: number): number {
    const skips = this.#skips;
    let place = first;
    while (skips[place] !== 0) {
      // Path halving shortens the next search.
      skips[place]! += skips[(place + skips[place]!) & MASK]!;
      place = (place + skips[place]!) & MASK;
    }
    return place;
  }
}
