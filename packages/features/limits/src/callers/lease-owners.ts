/** Counts the live leases that each caller was granted through this member since it started. */

import { MAX_TRACKED_LEASES } from "../bounds.ts";
import type { Caller } from "./caller.ts";

/** Leases that one call to `sweep` checks. */
const SWEPT_LEASES = 20_000;

export class LeaseOwners {
  readonly #owners = new Map<bigint, Caller>();
  #position = this.#owners.keys();

  add(id: bigint, caller: Caller): void {
    this.#remove(id);
    if (this.#owners.size >= MAX_TRACKED_LEASES) return;
    this.#owners.set(id, caller);
    caller.leases++;
  }

  /** Drops leases that have expired or were revoked. Each call continues where the last stopped. */
  *sweep(exists: (id: bigint) => boolean): Generator<void, void> {
    for (let count = 1; count <= SWEPT_LEASES; count++) {
      const { done, value: id } = this.#position.next();
      if (done) {
        this.#position = this.#owners.keys();
        return;
      }
      if (!exists(id)) this.#remove(id);
      if (count % 1024 === 0) yield;
    }
  }

  #remove(id: bigint): void {
    const owner = this.#owners.get(id);
    if (owner === undefined) return;
    owner.leases--;
    this.#owners.delete(id);
  }
}
