/** Counts the keys that exist after a sequence of revision records, without building a key index. */

import { KeyArena, type KeyMover } from "./key-arena.ts";
import { hashKey, KeyHashTable } from "./key-hash-table.ts";
import { RecordReader } from "./record.ts";
import { checkRevisionKey, isTombstoneKey } from "./revision-key.ts";

export class LiveKeyCount implements KeyMover {
  count = 0;
  readonly #record = new RecordReader();
  readonly #hashes = new KeyHashTable();
  readonly #arena: KeyArena = new KeyArena(this);
  /** By key number. */
  readonly #addresses: number[] = [];
  readonly #freeIds: number[] = [];

  /**
   * Adds the next record of bucket `key`.
   * @throws CorruptionError if the record cannot be decoded.
   */
  add(key: Uint8Array, value: Uint8Array): void {
    checkRevisionKey(key);
    this.#record.read(value);
    const { keyStart, keyEnd, version } = this.#record;
    const hash = hashKey(value, keyStart, keyEnd, 0);
    let id = this.#hashes.first(hash);
    while (id >= 0 && !this.#arena.equals(this.addressOf(id), value, keyStart, keyEnd)) {
      id = this.#hashes.next();
    }
    // As in the key index, the record of a revision bump is a key with an empty name.
    const isLive = !isTombstoneKey(key) && (version !== 0 || keyStart === keyEnd);
    if (isLive && id < 0) {
      id = this.#freeIds.pop() ?? this.#addresses.length;
      this.moved(id, this.#arena.add(id, value, keyStart, keyEnd));
      this.#hashes.add(hash, id);
      this.count++;
    } else if (!isLive && id >= 0) {
      const address = this.addressOf(id);
      this.#hashes.remove(hash, id);
      this.moved(id, NO_ADDRESS);
      this.#arena.release(address);
      this.#freeIds.push(id);
      this.count--;
    }
  }

  moved(id: number, address: number): void {
    this.#addresses[id] = address;
  }

  addressOf(id: number): number {
    return this.#addresses[id]!;
  }
}

const NO_ADDRESS = 0xffff_ffff;
