/**
 * The reader's side of a large range: from lists of revisions to the `kvs` fields of the answer,
 * in pieces of whole records. Runs wherever the records can be read, on a thread or in slices.
 *
 * A gRPC message begins with its length. Small answers are kept until that is known; of large ones
 * the rest is only measured and read again for sending, so that no answer needs memory for itself.
 */

import { CorruptionError, compareBytes } from "@kvorum/base";
import { int64Size } from "@kvorum/proto";
import { RecordFields, RecordReader, recordSize, writeRecordAt } from "../mvcc/record.ts";
import { writeCounter } from "../mvcc/varint.ts";
import { KEPT_VALUES_BYTES, MEASURE_SLICE_RECORDS } from "../read-limits.ts";
import { slicedSort } from "../sliced-sort.ts";
import type { RecordCopies, RecordForm, RecordList, RecordSource } from "./record-list.ts";

/** Tag of RangeResponse.kvs. */
const KVS = 0x12;
/** A record's field: its tag and its length in front. */
const FIELD_HEAD_BYTES = 10;

export class RecordPieces {
  readonly #source: RecordSource;
  readonly #form: RecordForm;
  readonly #lists: RecordList[] = [];
  /** Position of the first record of each list. */
  readonly #starts: number[] = [];
  #listed = 0;
  #isComplete = false;
  #sorting: Generator<void, Uint32Array> | null = null;
  #order: Uint32Array | null = null;
  #isReady: boolean;
  /** Records written so far, and records whose sizes `measuredBytes` holds. */
  #written = 0;
  #measured = 0;
  #measuredBytes = 0;
  #writtenBytes = 0;
  /** Where the last list that was looked into lies. */
  #listPosition = 0;
  /** The record found last, where it came with a list. */
  #handed: Uint8Array | null = null;
  /** Lists whose records are not needed any more. */
  #forgotten = 0;
  /** Values of the first records, while those are sorted by them. */
  #values: Uint8Array[] = [];
  readonly #reader: RecordReader = new RecordReader();
  readonly #fields: RecordFields = new RecordFields();

  constructor(source: RecordSource, form: RecordForm) {
    this.#source = source;
    this.#form = form;
    this.#isReady = form.order.by === "listed" && !form.order.isDescending;
  }

  /** More records; behind those before. */
  add(list: RecordList): void {
    if (list.count === 0) return;
    this.#lists.push(list);
    this.#starts.push(this.#listed);
    this.#listed += list.count;
  }

  /** There are no more lists. */
  complete(): void {
    this.#isComplete = true;
  }

  /** Bytes of all records as fields, once that is known; else null. */
  get totalBytes(): number | null {
    return this.#isReady && this.#isComplete && this.#measured === this.#count
      ? this.#measuredBytes
      : null;
  }

  /** Every record was written. */
  get isAtEnd(): boolean {
    return this.#isReady && this.#isComplete && this.#written === this.#count;
  }

  /** Are there records that could be written, or measured, now? */
  get canWrite(): boolean {
    return this.#isReady && this.#written < this.#count;
  }
  get canMeasure(): boolean {
    return this.#isReady && this.#measured < this.#count;
  }

  /** Does a slice of sorting, where that is due. True while more is to do. */
  sortSlice(): boolean {
    if (this.#isReady || !this.#isComplete) return false;
    this.#sorting ??= this.#sort();
    const step = this.#sorting.next();
    if (step.done !== true) return true;
    this.#order = step.value;
    this.#values = [];
    this.#isReady = true;
    return false;
  }

  /**
   * Writes the next whole records into `memory`, as many as it has room for; returns the piece. A
   * record that is larger than `memory` comes alone, in memory of its own. `canWrite` must hold.
   * @throws CorruptionError where a record is missing or damaged.
   */
  write(memory: Uint8Array): Uint8Array {
    const { copies } = this.#source;
    const piece =
      (copies !== undefined && this.#form.hasValues ? this.#copy(copies, memory) : null) ??
      this.#writeEach(memory);
    this.#forgetLists();
    this.#writtenBytes += piece.length;
    const isAtEnd = this.totalBytes !== null && this.#written === this.#count;
    if (isAtEnd && this.#writtenBytes !== this.#measuredBytes) {
      throw new CorruptionError("records are not as long as they were when they were measured", {
        file: "bucket key",
        offset: -1,
      });
    }
    return piece;
  }

  /** Null: something is wrong, and a look at each record will tell what. */
  #copy(copies: RecordCopies, memory: Uint8Array): Uint8Array | null {
    const count = this.#count;
    let written = this.#written;
    let measured = this.#measured;
    let measuredBytes = this.#measuredBytes;
    let position = 0;
    for (; written < count; written++) {
      const size = this.#find(copies, written);
      if (size < 0) return null;
      if (position + size + FIELD_HEAD_BYTES > memory.length) {
        if (position > 0) break;
        memory = new Uint8Array(size + FIELD_HEAD_BYTES);
      }
      const start = position;
      memory[position] = KVS;
      position = writeCounter(memory, position + 1, size);
      if (this.#handed === null) copies.copyFound(memory, position);
      else memory.set(this.#handed, position);
      position += size;
      if (measured === written) {
        measured++;
        measuredBytes += position - start;
      }
    }
    if (!copies.areRight()) return null;
    this.#written = written;
    this.#measured = measured;
    this.#measuredBytes = measuredBytes;
    return memory.subarray(0, position);
  }

  #writeEach(memory: Uint8Array): Uint8Array {
    let position = 0;
    while (this.#written < this.#count) {
      const record = this.#record(this.#written);
      const size = this.#sizeOf(record);
      if (position + size + FIELD_HEAD_BYTES > memory.length) {
        if (position > 0) break;
        memory = new Uint8Array(size + FIELD_HEAD_BYTES);
      }
      const start = position;
      memory[position] = KVS;
      position = writeCounter(memory, position + 1, size);
      if (this.#form.hasValues) {
        memory.set(record, position);
        position += size;
      } else position = writeRecordAt(this.#fields, memory, position);
      if (this.#measured === this.#written) {
        this.#measured++;
        this.#measuredBytes += position - start;
      }
      this.#written++;
    }
    return memory.subarray(0, position);
  }

  /** Adds up the sizes of some records that are not written yet. `canMeasure` must hold. */
  measure(): void {
    const end = Math.min(this.#measured + MEASURE_SLICE_RECORDS, this.#count);
    for (; this.#measured < end; this.#measured++) {
      const size = this.#lengthAt(this.#measured) ?? this.#sizeOf(this.#record(this.#measured));
      this.#measuredBytes += 1 + int64Size(size) + size;
    }
  }

  /** The length of a record that is looked for but not read; null where that is not possible. */
  #lengthAt(position: number): number | null {
    const { copies } = this.#source;
    if (copies === undefined || !this.#form.hasValues) return null;
    const length = this.#find(copies, position);
    return length < 0 ? null : length;
  }

  /** Finds the record at a position of the answer, or sets `#handed`. Returns its length, or -1. */
  #find(copies: RecordCopies, position: number): number {
    const at = this.#order === null ? position : this.#order[position]!;
    const list = this.#listOf(at);
    const i = at - this.#starts[this.#listPosition]!;
    const main = list.mains[i]!;
    this.#handed = main < 0 ? list.handed[-1 - main]! : null;
    if (this.#handed !== null) return this.#handed.length;
    return copies.find(main, list.subs === null ? 0 : list.subs[i]!);
  }

  /** Records that the answer has, as far as they are listed. */
  get #count(): number {
    return Math.min(this.#listed, this.#form.limit);
  }

  /** Bytes of the record in the answer; one without its value is left in `#fields`. */
  #sizeOf(record: Uint8Array): number {
    if (this.#form.hasValues) return record.length;
    const reader = this.#reader;
    reader.read(record);
    const fields = this.#fields;
    fields.keyBytes = record;
    fields.keyStart = reader.keyStart;
    fields.keyEnd = reader.keyEnd;
    fields.createRevision = reader.createRevision;
    fields.modRevision = reader.modRevision;
    fields.version = reader.version;
    fields.leaseLow = this.#form.hasLeases ? reader.leaseLow : 0;
    fields.leaseHigh = this.#form.hasLeases ? reader.leaseHigh : 0;
    return recordSize(fields);
  }

  /** The record at a position of the answer. */
  #record(position: number): Uint8Array {
    return this.#listedRecord(this.#order === null ? position : this.#order[position]!);
  }

  /** The record at a position of the lists. */
  #listedRecord(at: number): Uint8Array {
    const list = this.#listOf(at);
    const i = at - this.#starts[this.#listPosition]!;
    const main = list.mains[i]!;
    if (main < 0) return list.handed[-1 - main]!;
    const sub = list.subs === null ? 0 : list.subs[i]!;
    const record = this.#source.getRevision(main, sub);
    if (record !== undefined) return record;
    throw new CorruptionError(`revision ${main}.${sub} is in the index but has no record`, {
      file: "bucket key",
      offset: -1,
    });
  }

  #listOf(at: number): RecordList {
    const starts = this.#starts;
    let position = this.#listPosition;
    const end = position + 1 < starts.length ? starts[position + 1]! : this.#listed;
    if (at < starts[position]! || at >= end) {
      let low = 0;
      for (let high = starts.length; low < high; ) {
        const middle = (low + high) >>> 1;
        if (starts[middle]! <= at) low = middle + 1;
        else high = middle;
      }
      position = this.#listPosition = low - 1;
    }
    return this.#lists[position]!;
  }

  /** Gives the memory of lists back whose records are all written. */
  #forgetLists(): void {
    if (this.#order !== null) return;
    const { length } = this.#lists;
    for (; this.#forgotten < length; this.#forgotten++) {
      const next = this.#forgotten + 1;
      if ((next < length ? this.#starts[next]! : this.#listed) > this.#written) return;
      this.#lists[this.#forgotten] = NO_RECORDS;
    }
  }

  // Order --------------------------------------------------------------------------------------

  *#sort(): Generator<void, Uint32Array> {
    const count = this.#listed;
    const order = new Uint32Array(count);
    const { by, isDescending } = this.#form.order;
    if (by === "listed") {
      for (let i = 0; i < count; i++) order[i] = count - 1 - i;
      return order;
    }
    for (let i = 0; i < count; i++) order[i] = i;
    const numbers = by === "number" ? this.#sortNumbers() : new Float64Array(count);
    if (by === "value") {
      let keptBytes = 0;
      for (let i = 0; i < count; i++) {
        const value = this.#value(i);
        numbers[i] = headOf(value);
        keptBytes += value.length;
        if (keptBytes <= KEPT_VALUES_BYTES) this.#values.push(value.slice());
        if (i % MEASURE_SLICE_RECORDS === 0) yield;
      }
    }
    const sign = isDescending ? -1 : 1;
    return yield* slicedSort(order, (a, b) => {
      const difference = numbers[a]! - numbers[b]!;
      if (difference !== 0 || by === "number") return sign * difference;
      return sign * compareBytes(this.#value(a).slice(), this.#value(b));
    });
  }

  #sortNumbers(): Float64Array {
    const numbers = new Float64Array(this.#listed);
    this.#lists.forEach((list, i) => {
      numbers.set(list.sortNumbers!.subarray(0, list.count), this.#starts[i]!);
    });
    return numbers;
  }

  /** The value of a listed record; a view unless it is kept. */
  #value(at: number): Uint8Array {
    const kept = this.#values[at];
    if (kept !== undefined) return kept;
    const record = this.#listedRecord(at);
    this.#reader.read(record);
    return record.subarray(this.#reader.valueStart, this.#reader.valueEnd);
  }
}

/** The first six bytes of a value as a number: most values differ in them. */
function headOf(value: Uint8Array): number {
  let head = 0;
  for (let i = 0; i < 6; i++) head = head * 0x100 + (value[i] ?? 0);
  return head;
}

const NO_RECORDS: RecordList = {
  count: 0,
  mains: new Float64Array(0),
  subs: null,
  sortNumbers: null,
  handed: [],
};
