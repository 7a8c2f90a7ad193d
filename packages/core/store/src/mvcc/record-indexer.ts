/**
 * Decodes and counts the stored records, and adds them to the key index. They are added in batches, so
 * that the CPU can overlap the cache misses of their lookups.
 */

import { type Crc32c, copyBytes } from "@kvorum/base";
import type { RecordSink } from "../backend-port.ts";
import type { KeyIndex } from "./key-index.ts";
import { KEYS_AHEAD, RECORD_COST_BYTES } from "./limits.ts";
import { RecordReader } from "./record.ts";
import {
  checkRevisionKey,
  isTombstoneKey,
  mainOf,
  REVISION_KEY_BYTES,
  subOf,
} from "./revision-key.ts";

/** A record of the batch. Its key ends at `keyEnd` in the batch's keys, and starts where the previous one ends. */
class PendingRecord {
  keyEnd = 0;
  main = 0;
  sub = 0;
  createRevision = 0;
  version = 0;
  leaseLow = 0;
  leaseHigh = 0;
}

export class RecordIndexer implements RecordSink {
  lastMain = 0;
  count = 0;
  /** The cost of the records; see RECORD_COST_BYTES. */
  bytes = 0;
  readonly #index: KeyIndex | null;
  readonly #crc32c: Crc32c;
  readonly #record = new RecordReader();
  readonly #revisionKey = new Uint8Array(REVISION_KEY_BYTES);
  readonly #pending = Array.from({ length: KEYS_AHEAD }, () => new PendingRecord());
  readonly #hashes = new Int32Array(KEYS_AHEAD);
  readonly #checksums = new Int32Array(KEYS_AHEAD);
  #pendingCount = 0;
  #keys = new Uint8Array(0);
  #keysBytes = 0;

  /** @param index - if null, the records are only decoded and counted. */
  constructor(index: KeyIndex | null, crc32c: Crc32c) {
    this.#index = index;
    this.#crc32c = crc32c;
  }

  addAdjacent(
    bytes: Uint8Array,
    start: number,
    keyEnd: number,
    end: number,
    checksum?: number,
  ): void {
    const isPut = keyEnd - start === REVISION_KEY_BYTES;
    if (isPut) copyBytes(this.#revisionKey, 0, bytes, start, keyEnd);
    this.add(
      isPut ? this.#revisionKey : bytes.subarray(start, keyEnd),
      bytes.subarray(keyEnd, end),
      checksum,
    );
  }

  /** @throws CorruptionError if the record cannot be decoded. */
  add(key: Uint8Array, value: Uint8Array, checksum?: number): void {
    const record = this.#record;
    checkRevisionKey(key);
    this.lastMain = mainOf(key);
    this.count++;
    this.bytes += RECORD_COST_BYTES + value.length;
    record.read(value);
    if (this.#index === null) return;
    const { keyStart, keyEnd } = record;
    if (this.#keysBytes + keyEnd - keyStart > this.#keys.length) {
      this.flush();
      this.#keys = new Uint8Array(Math.max(2 * this.#keys.length, keyEnd - keyStart));
    }
    const at = this.#pendingCount++;
    const pending = this.#pending[at]!;
    pending.keyEnd = this.#keysBytes = copyBytes(
      this.#keys,
      this.#keysBytes,
      value,
      keyStart,
      keyEnd,
    );
    pending.main = this.lastMain;
    pending.sub = subOf(key);
    this.#hashes[at] = this.#index.hashOf(value, keyStart, keyEnd);
    if (isTombstoneKey(key) || keyEnd === keyStart) {
      // A put without a key comes from a revision bump. etcd treats it as a key with an empty name. No
      // range can select that key, but HashKV includes it.
      pending.createRevision = isTombstoneKey(key) ? 0 : pending.main;
      pending.version = isTombstoneKey(key) ? 0 : 1;
      pending.leaseLow = pending.leaseHigh = this.#checksums[at] = 0;
    } else {
      pending.createRevision = record.createRevision;
      pending.version = record.version;
      pending.leaseLow = record.leaseLow;
      pending.leaseHigh = record.leaseHigh;
      this.#checksums[at] = checksum ?? this.#crc32c(value);
    }
    if (this.#pendingCount === KEYS_AHEAD) this.flush();
  }

  /** Adds the batch to the index. Must be called after the last record. */
  flush(): void {
    const index = this.#index;
    if (index === null) return;
    index.touchHashes(this.#hashes, this.#pendingCount);
    for (let i = 0, keyStart = 0; i < this.#pendingCount; i++) {
      const { keyEnd, main, sub, createRevision, version, leaseLow, leaseHigh } = this.#pending[i]!;
      const id = index.findOrAddHashed(this.#keys, keyStart, keyEnd, this.#hashes[i]!);
      keyStart = keyEnd;
      // A checkpoint may contain changes newer than its revision.
      const known = index.modRevision(id);
      if (known > main || (known === main && index.modSub(id) >= sub)) continue;
      index.set(id, main, sub, createRevision, version, leaseLow, leaseHigh, this.#checksums[i]!);
    }
    this.#pendingCount = this.#keysBytes = 0;
  }
}
