/**
 * The fields of one key at one revision. For a key's newest revision, the fields come from the key
 * index. For older revisions, they are read from the record. One instance is reused for all keys of
 * a request.
 */

import { EMPTY_BYTES } from "@kvorum/base";
import type { RecordCopies } from "../backend-port.ts";
import type { KeyIndex } from "../mvcc/key-index.ts";
import { type MvccStore, type RecordSource, requireRecord } from "../mvcc/mvcc-store.ts";
import { RecordFields, RecordReader } from "../mvcc/record.ts";
import type { RevisionFilter } from "./range-plan.ts";
import type { SliceBudget } from "./slice-budget.ts";

/** Tag of RangeResponse.kvs. */
export const KVS = 0x12;
/** Minimum number of records for which a bulk copy is worth its setup cost. */
const BULK_RECORDS = 24;

// Scratch space, valid only until the next call on any instance.
const reader = new RecordReader();
const fields = new RecordFields();
let keyBuffer = new Uint8Array(256);

export class FoundRevision {
  id = 0;
  main = 0;
  sub = 0;
  /**
   * The source of the records. This is normally the backend, but after the store has been replaced
   * it is a view of the old backend.
   */
  source: RecordSource;
  /** Set during `inBulk`. */
  #copies: RecordCopies | null = null;
  readonly mvcc: MvccStore;
  /** The slice budget, which is charged for every record that is read or written. */
  readonly budget: SliceBudget;
  readonly #index: KeyIndex;

  constructor(mvcc: MvccStore, budget: SliceBudget) {
    this.mvcc = mvcc;
    this.budget = budget;
    this.source = mvcc.backend;
    this.#index = mvcc.index;
  }

  set(id: number, main: number, sub: number): this {
    this.id = id;
    this.main = main;
    this.sub = sub;
    return this;
  }

  /** Points this object at the key and revision that the index has just found. */
  setFound(id: number): this {
    return this.set(id, this.#index.foundMain, this.#index.foundSub);
  }

  get createRevision(): number {
    return this.#isNewest ? this.#index.createRevision(this.id) : this.#parse().createRevision;
  }

  get version(): number {
    return this.#isNewest ? this.#index.version(this.id) : this.#parse().version;
  }

  get lease(): bigint {
    return this.#isNewest ? this.#index.lease(this.id) : this.#parse().lease;
  }

  /** The key's value, as a view that is valid until the next backend call. */
  get value(): Uint8Array {
    const { bytes, valueStart, valueEnd } = this.#parse();
    return valueStart === valueEnd ? EMPTY_BYTES : bytes.subarray(valueStart, valueEnd);
  }

  passes(filter: RevisionFilter): boolean {
    const { main } = this;
    if (filter.maxModRevision !== 0 && main > filter.maxModRevision) return false;
    if (filter.minModRevision !== 0 && main < filter.minModRevision) return false;
    if (filter.maxCreateRevision === 0 && filter.minCreateRevision === 0) return true;
    const create = this.createRevision;
    if (filter.maxCreateRevision !== 0 && create > filter.maxCreateRevision) return false;
    return filter.minCreateRevision === 0 || create >= filter.minCreateRevision;
  }

  /** Appends the key to the store's writer as a KeyValue field. */
  write(isKeysOnly: boolean, tag: number = KVS): void {
    const { writer } = this.mvcc;
    if (!isKeysOnly) {
      if (this.#copy(tag) < 0) writer.field(tag, this.#record());
      return;
    }
    if (this.#isNewest) this.#fillFromIndex();
    else this.#fillFromRecord();
    fields.modRevision = this.main;
    writer.record(tag, fields);
  }

  /**
   * Calls `read`, which reads up to `count` records and returns its next row. If there are many, the
   * records are copied to the store's writer and verified together afterwards. This includes those
   * that are only parsed. `read` must not yield, and must tolerate being repeated.
   */
  inBulk(count: number, read: () => number): number {
    const { backend, writer } = this.mvcc;
    if (count >= BULK_RECORDS && this.source === backend && backend.copyCommitted !== undefined) {
      const { position } = writer;
      const next = backend.copyCommitted((copies) => {
        this.#copies = copies;
        try {
          const row = read();
          return copies.areRight() ? row : null;
        } finally {
          this.#copies = null;
        }
      });
      if (next !== null) return next;
      // Discard the bulk copy and read the records one by one, so that the error identifies the
      // corrupt record.
      writer.reset(position);
    }
    return read();
  }

  /** Copies the record to the writer and returns its length, or -1 if it cannot be read in bulk. */
  #copy(tag: number): number {
    const length = this.#copies?.find(this.main, this.sub) ?? -1;
    if (length < 0) return length;
    this.mvcc.writer.copiedField(tag, length, this.#copies!);
    this.budget.chargeRecord(length);
    return length;
  }

  #fillFromIndex(): void {
    const index = this.#index;
    const { id } = this;
    const length = index.keyBytesCount(id);
    if (keyBuffer.length < length) keyBuffer = new Uint8Array(length * 2);
    index.copyKey(id, keyBuffer, 0);
    fields.keyBytes = keyBuffer;
    fields.keyStart = 0;
    fields.keyEnd = length;
    fields.createRevision = index.createRevision(id);
    fields.version = index.version(id);
    fields.leaseLow = index.leaseLow(id);
    fields.leaseHigh = index.leaseHigh(id);
    this.budget.visits--;
    this.budget.bytes -= length;
  }

  #fillFromRecord(): void {
    const record = this.#parse();
    fields.keyBytes = record.bytes;
    fields.keyStart = record.keyStart;
    fields.keyEnd = record.keyEnd;
    fields.createRevision = record.createRevision;
    fields.version = record.version;
    fields.leaseLow = record.leaseLow;
    fields.leaseHigh = record.leaseHigh;
  }

  get #isNewest(): boolean {
    const index = this.#index;
    return index.modRevision(this.id) === this.main && index.modSub(this.id) === this.sub;
  }

  #parse(): RecordReader {
    const length = this.#copy(KVS);
    reader.read(length < 0 ? this.#record() : this.mvcc.writer.tail(length));
    return reader;
  }

  #record(): Uint8Array {
    const record = requireRecord(this.source, this.main, this.sub);
    this.budget.chargeRecord(record.length);
    return record;
  }
}
