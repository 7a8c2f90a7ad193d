/**
 * Extracts consecutive JSON values from the chunks of a request body. docs/spec/http.md 5, 9 and
 * 11.
 *
 * Buffers the current value, up to the limit, and the most recent chunk. The caller should not push
 * another chunk until `next` has returned null.
 */

import { JsonScanner } from "./json-scanner.ts";

/** Thrown if a JSON value exceeds the size limit. */
export class JsonTooLargeError extends Error {
  override readonly name = "JsonTooLargeError";
  readonly sizeBytes: number;

  constructor(sizeBytes: number) {
    super(`JSON value of ${sizeBytes} bytes or more`);
    this.sizeBytes = sizeBytes;
  }
}

/** Approximate memory overhead per chunk. */
const CHUNK_OVERHEAD_BYTES = 256;

export class JsonBody {
  readonly #scanner = new JsonScanner();
  readonly #maxValueBytes: number;
  /** Fully scanned chunks of the current value. */
  #parts: Uint8Array[] = [];
  #partsBytes = 0;
  /** The most recent chunk. The bytes starting at `#offset` have not been scanned yet. */
  #piece: Uint8Array | null = null;
  #offset = 0;
  #isEnded = false;

  constructor(maxValueBytes: number) {
    this.#maxValueBytes = maxValueBytes;
  }

  /** Memory currently held by the body. */
  get heldBytes(): number {
    const waitingBytes = this.#piece === null ? 0 : this.#piece.length - this.#offset;
    return this.#partsBytes + this.#parts.length * CHUNK_OVERHEAD_BYTES + waitingBytes;
  }

  /** Whether `next` may find a value without another chunk. */
  get hasUnscanned(): boolean {
    return this.#piece !== null;
  }

  /**
   * Adds a chunk. The chunk is retained until the JSON value that it belongs to has been returned.
   */
  push(chunk: Uint8Array): void {
    this.#piece =
      this.#piece === null ? chunk : Buffer.concat([this.#piece.subarray(this.#offset), chunk]);
    this.#offset = 0;
  }

  /** Releases all buffers. The body cannot be used afterwards. */
  drop(): void {
    this.#piece = null;
    this.#parts = [];
    this.#partsBytes = 0;
  }

  /** Signals that there are no more chunks. */
  end(): void {
    this.#isEnded = true;
  }

  /**
   * Returns the next value, or null if no complete value is buffered.
   * @throws JsonSyntaxError or JsonTooLargeError. The body cannot be used after either error.
   */
  next(): Uint8Array | null {
    const chunk = this.#piece;
    if (chunk !== null) {
      const stop = this.#scanner.scan(chunk, this.#offset);
      const taken = chunk.subarray(this.#offset, stop < 0 ? chunk.length : stop);
      if (this.#scanner.isInside || stop >= 0) this.#keep(taken);
      if (stop >= 0) {
        this.#offset = stop;
        return this.#value();
      }
      this.#piece = null;
    }
    if (!this.#isEnded || !this.#scanner.finish()) return null;
    return this.#value();
  }

  #keep(part: Uint8Array): void {
    this.#partsBytes += part.length;
    if (this.#partsBytes > this.#maxValueBytes) throw new JsonTooLargeError(this.#partsBytes);
    this.#parts.push(part);
  }

  #value(): Uint8Array {
    const value = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts);
    this.#parts = [];
    this.#partsBytes = 0;
    this.#scanner.reset();
    return value;
  }
}
