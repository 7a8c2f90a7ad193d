/**
 * A growable buffer for building response bodies. It is reused across responses, so a page of
 * records costs one copy of its bytes and no list of chunks.
 */

import { copyBytes, EMPTY_BYTES } from "@kvorum/base";
import { int64Size, writeCounter } from "@kvorum/proto";
import type { RecordCopies } from "../backend-port.ts";
import type { ByteSlab } from "./byte-slab.ts";
import { RECYCLED_BYTES, RESPONSE_COPY_BYTES, SLAB_BYTES } from "./limits.ts";
import { type RecordFields, recordSize, writeRecordAt } from "./record.ts";

const FIRST_BYTES = 4096;

export class ResponseWriter {
  #bytes: Uint8Array = new Uint8Array(FIRST_BYTES);
  #position = 0;
  readonly #slab: ByteSlab;
  /** The dedicated buffer of the latest body, if it may be recycled. */
  #lent: Uint8Array | null = null;
  /** A recycled buffer. */
  #spare: Uint8Array | null = null;

  constructor(slab: ByteSlab) {
    this.#slab = slab;
  }

  /** Bytes written since the last `finish`. */
  get position(): number {
    return this.#position;
  }

  /** Returns a view of the last `length` bytes that were written. */
  tail(length: number): Uint8Array {
    return this.#bytes.subarray(this.#position - length, this.#position);
  }

  /** Writes a length-delimited field with the one-byte tag `tag`. */
  field(tag: number, content: Uint8Array): void {
    const length = content.length;
    this.reserve(length + 6);
    const bytes = this.#bytes;
    bytes[this.#position++] = tag;
    const position = writeCounter(bytes, this.#position, length);
    this.#position = copyBytes(bytes, position, content, 0, length);
  }

  /** Like `field`, for the record of `length` bytes that `copies` has just found. */
  copiedField(tag: number, length: number, copies: RecordCopies): void {
    this.reserve(length + 6);
    this.#bytes[this.#position++] = tag;
    const position = writeCounter(this.#bytes, this.#position, length);
    copies.copyFound(this.#bytes, position);
    this.#position = position + length;
  }

  /** Writes bytes that are already encoded. */
  raw(content: Uint8Array): void {
    this.reserve(content.length);
    this.#position = copyBytes(this.#bytes, this.#position, content, 0, content.length);
  }

  /** Encodes a record and writes it as a length-delimited field. */
  record(tag: number, fields: RecordFields): void {
    const size = recordSize(fields);
    this.reserve(size + 6);
    this.#bytes[this.#position++] = tag;
    const position = writeCounter(this.#bytes, this.#position, size);
    this.#position = writeRecordAt(fields, this.#bytes, position);
  }

  /** Writes a counter field. Zero is omitted, as in proto3. */
  counter(tag: number, value: number): void {
    if (value === 0) return;
    this.reserve(1 + int64Size(value));
    this.#bytes[this.#position++] = tag;
    this.#position = writeCounter(this.#bytes, this.#position, value);
  }

  bool(tag: number, value: boolean): void {
    if (value) this.counter(tag, 1);
  }

  /** Returns the written bytes, which the writer will not overwrite, and resets the writer. */
  finish(): Uint8Array {
    const length = this.#position;
    if (length === 0) return EMPTY_BYTES;
    this.#position = 0;
    if (length > RESPONSE_COPY_BYTES) {
      const whole = this.#lend(this.#bytes, length);
      this.#bytes = new Uint8Array(FIRST_BYTES);
      return whole;
    }
    const body =
      length > SLAB_BYTES / 4
        ? this.#lend(this.#allocate(length), length)
        : this.#slab.take(length);
    body.set(this.#bytes.subarray(0, length));
    return body;
  }

  /**
   * Reuses the memory of `body`, if it is the latest large result of `finish`. Nothing may read
   * `body` afterwards. V8 counts each new buffer toward the next full garbage collection.
   */
  recycle(body: Uint8Array): void {
    if (body.length <= SLAB_BYTES / 4 || body.buffer !== this.#lent?.buffer) return;
    this.#spare = this.#lent;
    this.#lent = null;
  }

  #lend(bytes: Uint8Array, length: number): Uint8Array {
    this.#lent = bytes.length <= RECYCLED_BYTES ? bytes : null;
    return bytes.subarray(0, length);
  }

  /** Returns at least `size` bytes, and at most twice as many, because a body retains them all. */
  #allocate(size: number): Uint8Array {
    const spare = this.#spare;
    if (spare === null || spare.length < size || spare.length > 2 * size)
      return new Uint8Array(size);
    this.#spare = null;
    return spare;
  }

  /** Discards the bytes at and after `position`. Used after a failure. */
  reset(position = 0): void {
    this.#position = position;
  }

  /**
   * Ensures capacity for `count` more bytes with a single allocation instead of repeated doubling.
   */
  reserve(count: number): void {
    const needed = this.#position + count;
    if (needed <= this.#bytes.length) return;
    const grown = this.#allocate(Math.max(needed, this.#bytes.length * 2));
    grown.set(this.#bytes.subarray(0, this.#position));
    this.#bytes = grown;
  }
}
