/**
 * Tracks which keys exist after a set of revision records. The names of a large store's keys may not
 * fit in the heap, so a hash table outside of it identifies each key by a 64-bit fingerprint.
 */

import { fastCrc32c } from "@kvorum/storage";

const INITIAL_SLOTS = 1024;
const MAX_LOAD = 0.75;

function fnv1a(key: Uint8Array): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key[i]!, 0x01000193);
  return hash;
}

export class LiveKeys {
  /** Two words for each slot. */
  #fingerprints = new Int32Array(2 * INITIAL_SLOTS);
  /** The revision of each key's newest record, which is negative for a deletion, or 0 in a free slot. */
  #revisions = new Float64Array(INITIAL_SLOTS);
  #usedCount = 0;

  /** Records may arrive in any order of revisions. Within one revision, the last record applies. */
  add(key: Uint8Array, revision: number, isDeleted: boolean): void {
    if (this.#usedCount >= MAX_LOAD * this.#revisions.length) this.#grow();
    const slot = this.#claim(fastCrc32c(key, 0) | 0, fnv1a(key));
    const known = Math.abs(this.#revisions[slot]!);
    if (known === 0) this.#usedCount++;
    if (revision >= known) this.#revisions[slot] = isDeleted ? -revision : revision;
  }

  /** Counts the existing keys whose mod revision satisfies `matches`. */
  count(matches: (revision: number) => boolean = () => true): number {
    return this.#revisions.reduce((sum, at) => (at > 0 && matches(at) ? sum + 1 : sum), 0);
  }

  /** Returns the slot of the fingerprint, or stores it in a free one. */
  #claim(high: number, low: number): number {
    const [fingerprints, mask] = [this.#fingerprints, this.#revisions.length - 1];
    let slot = (high ^ low) & mask;
    for (; this.#revisions[slot] !== 0; slot = (slot + 1) & mask)
      if (fingerprints[2 * slot] === high && fingerprints[2 * slot + 1] === low) return slot;
    fingerprints[2 * slot] = high;
    fingerprints[2 * slot + 1] = low;
    return slot;
  }

  #grow(): void {
    const [fingerprints, revisions] = [this.#fingerprints, this.#revisions];
    this.#fingerprints = new Int32Array(2 * fingerprints.length);
    this.#revisions = new Float64Array(2 * revisions.length);
    revisions.forEach((revision, slot) => {
      if (revision === 0) return;
      this.#revisions[this.#claim(fingerprints[2 * slot]!, fingerprints[2 * slot + 1]!)] = revision;
    });
  }
}
