/**
 * Builds a protobuf message of unknown size in one growable buffer. Each length prefix is filled in
 * after the content has been written. Intended for messages whose fields can arrive in any order.
 */

import { int64Size, writeBigInt, writeCounter } from "@kvorum/proto";

export class ProtoBuilder {
  #bytes: Uint8Array;
  #length = 0;

  constructor(initialBytes: number) {
    this.#bytes = new Uint8Array(initialBytes);
  }

  get length(): number {
    return this.#length;
  }

  /** A view of the bytes written so far. The view is valid only until the next write. */
  get bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  tag(fieldNumber: number, wireType: number): void {
    this.varint(fieldNumber * 8 + wireType);
  }

  /** Writes an unsigned integer below 2^32 as a varint. */
  varint(value: number): void {
    this.#reserve(5);
    this.#length = writeCounter(this.#bytes, this.#length, value);
  }

  /** Writes a 64-bit integer as a varint. Negative values use two's complement. */
  bigint(value: bigint): void {
    this.#reserve(10);
    this.#length = writeBigInt(this.#bytes, this.#length, value);
  }

  /** Writes a length prefix followed by `bytes`. */
  lengthDelimited(bytes: Uint8Array): void {
    this.varint(bytes.length);
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  /** Starts a length-delimited section of unknown length. Finish it with `closeLength`. */
  openLength(): number {
    this.#reserve(1);
    return this.#length++;
  }

  /**
   * Fills in the length of a section.
   * @param mark - the value returned by `openLength`
   */
  closeLength(mark: number): void {
    const start = mark + 1;
    const size = this.#length - start;
    const lengthBytes = int64Size(size);
    if (lengthBytes > 1) {
      this.#reserve(lengthBytes - 1);
      this.#bytes.copyWithin(mark + lengthBytes, start, this.#length);
    }
    this.#length = writeCounter(this.#bytes, mark, size) + size;
  }

  #reserve(count: number): void {
    const needed = this.#length + count;
    if (needed <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
    grown.set(this.#bytes);
    this.#bytes = grown;
  }
}
