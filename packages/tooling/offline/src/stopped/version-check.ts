/**
 * Finds records that are missing below the compacted revision, where revisions are not consecutive. A
 * compaction keeps each key's last record, so every later update still has its predecessor.
 */

import { mvccpb } from "@kvorum/proto";
import { fastCrc32c } from "@kvorum/storage";

/** The keys are hashed into this many bits. A collision can only hide a loss. */
const BITS = 1 << 24;

export class VersionCheck {
  /** The revision of the first update without a predecessor, or null. */
  orphan: number | null = null;
  readonly #seen = new Uint8Array(BITS / 8);
  readonly #compacted: number;

  constructor(compacted: number) {
    this.#compacted = compacted;
  }

  /** Passes on the revision records, which must be in order. */
  *check<Record extends { readonly value: Uint8Array }>(
    records: Iterable<Record>,
  ): Generator<Record, void> {
    for (const record of records) {
      const { key, version, modRevision } = mvccpb.decodeKeyValue(record.value);
      const hash = fastCrc32c(key, 0) & (BITS - 1);
      const [at, bit] = [hash >>> 3, 1 << (hash & 7)];
      if (version > 1 && modRevision > this.#compacted && (this.#seen[at]! & bit) === 0)
        this.orphan ??= modRevision;
      this.#seen[at]! |= bit;
      yield record;
    }
  }
}
