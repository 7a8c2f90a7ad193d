/**
 * A growable buffer that one stream encodes into. Data is appended at the tail and consumed from
 * the front.
 *
 * Bytes between `consumed` and `length` are pending. Encoded bytes never move within their
 * allocation, so a view that a socket is still writing stays valid while more data is appended.
 * Growing allocates a new buffer, and existing views keep referring to the old one.
 *
 * HTTP chunks are framed in place: `beginChunk` reserves space for the header (eight hexadecimal
 * digits, CR, LF) and `endChunk` fills it in. The frames of one event-loop iteration therefore need
 * one pass and one buffer.
 */

import { assert, writeUint32 } from "@kvorum/base";
import { writeBigInt, writeCounter } from "@kvorum/proto";
import type { DirectWriter } from "./socket-io.ts";

const CHUNK_HEAD_BYTES = 10;
const FIRST_CAPACITY_BYTES = 16 * 1024;
/** Maximum capacity retained for the next event-loop iteration. A larger buffer is released. */
const KEPT_CAPACITY_BYTES = 8 << 20;
const TWO_32 = 0x1_0000_0000;
const HEX_DIGITS = Buffer.from("0123456789abcdef", "latin1");

export class OutputBuffer {
  /** The backing buffer, valid up to `length`. It is replaced when it grows. */
  bytes: Buffer;
  length = 0;
  #consumed = 0;
  /** The offset of the open chunk's header, or -1. */
  #chunkStart = -1;

  constructor(capacityBytes: number = FIRST_CAPACITY_BYTES) {
    this.bytes = Buffer.allocUnsafeSlow(capacityBytes);
  }

  get pendingBytes(): number {
    return this.length - this.#consumed;
  }

  /** Consumes and returns up to `maxBytes` pending bytes. */
  take(maxBytes: number): Buffer {
    assert(this.#chunkStart < 0, "bytes taken out of an open chunk");
    const start = this.#consumed;
    this.#consumed = Math.min(this.length, start + maxBytes);
    return this.bytes.subarray(start, this.#consumed);
  }

  /**
   * Passes all pending bytes to the writer. Consumes as many bytes as the writer accepts, and
   * returns that number.
   */
  offer(writer: Pick<DirectWriter, "write">): number {
    assert(this.#chunkStart < 0, "bytes taken out of an open chunk");
    const count = writer.write(this.bytes, this.#consumed, this.length - this.#consumed);
    this.#consumed += count;
    return count;
  }

  /** Resets the buffer for reuse. Call only when no view returned by take() is still being read. */
  reset(): void {
    assert(this.#consumed === this.length, "output was discarded before it was written");
    this.length = 0;
    this.#consumed = 0;
    if (this.bytes.length > KEPT_CAPACITY_BYTES) {
      this.bytes = Buffer.allocUnsafeSlow(FIRST_CAPACITY_BYTES);
    }
  }

  get isChunkOpen(): boolean {
    return this.#chunkStart >= 0;
  }

  beginChunk(): void {
    this.reserve(CHUNK_HEAD_BYTES);
    this.#chunkStart = this.length;
    this.length += CHUNK_HEAD_BYTES;
  }

  endChunk(): void {
    this.reserve(2);
    const bytes = this.bytes;
    let rest = this.length - this.#chunkStart - CHUNK_HEAD_BYTES;
    assert(rest > 0 && rest < TWO_32, "chunk is empty or exceeds 4 GiB");
    for (let digit = 7; digit >= 0; digit--) {
      bytes[this.#chunkStart + digit] = HEX_DIGITS[rest & 15]!;
      rest >>>= 4;
    }
    bytes[this.#chunkStart + 8] = 13;
    bytes[this.#chunkStart + 9] = 10;
    bytes[this.length++] = 13;
    bytes[this.length++] = 10;
    this.#chunkStart = -1;
  }

  /** Ensures space for `count` more bytes. The write methods below do no bounds checks. */
  reserve(count: number): void {
    if (this.length + count > this.bytes.length) this.#grow(count);
  }

  #grow(count: number): void {
    const pending = this.length - this.#consumed;
    let capacity = this.bytes.length;
    // Allocate twice the pending size, so that copies stay rare.
    while (capacity < pending * 2 + count) capacity *= 2;
    const grown = Buffer.allocUnsafeSlow(capacity);
    grown.set(this.bytes.subarray(this.#consumed, this.length));
    if (this.#chunkStart >= 0) this.#chunkStart -= this.#consumed;
    this.bytes = grown;
    this.length = pending;
    this.#consumed = 0;
  }

  byte(value: number): void {
    this.bytes[this.length++] = value;
  }

  /** Writes a safe integer as eight big-endian bytes. */
  uint64(value: number): void {
    this.uint64At(this.length, value);
    this.length += 8;
  }

  uint64At(offset: number, value: number): void {
    writeUint32(this.bytes, offset, Math.floor(value / TWO_32));
    writeUint32(this.bytes, offset + 4, value >>> 0);
  }

  /** Writes a non-negative safe integer as a varint of at most eight bytes. */
  varint(value: number): void {
    this.length = writeCounter(this.bytes, this.length, value);
  }

  /** Writes a 64-bit ID as a varint of at most ten bytes. */
  bigVarint(value: bigint): void {
    this.length = writeBigInt(this.bytes, this.length, value);
  }

  append(value: Uint8Array): void {
    this.bytes.set(value, this.length);
    this.length += value.length;
  }
}
