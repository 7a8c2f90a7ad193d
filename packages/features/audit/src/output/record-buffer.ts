/**
 * Encodes records directly into the chunks that are written to the log. This avoids building,
 * flattening and converting a string for each record.
 */

const CHUNK_BYTES = 256 * 1024;
/** Up to this length, a loop copies faster than `set`. */
const SHORT_BYTES = 16;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const ZERO = 0x30;
const MAX_INT32 = 0x7fff_ffff;

export class RecordBuffer {
  readonly #emit: (records: Uint8Array) => void;
  #chunk = Buffer.alloc(0);
  /** Offsets in `#chunk`: the end of the emitted bytes, and the bounds of the open record. */
  #emittedEnd = 0;
  #start = 0;
  #end = 0;

  /** @param emit - receives whole records, when a chunk is full and on `flush`. */
  constructor(emit: (records: Uint8Array) => void) {
    this.#emit = emit;
  }

  /** The size of the open record so far. */
  get recordBytes(): number {
    return this.#end - this.#start;
  }

  /** Returns a copy of the open record, starting at `offset`. */
  copyFrom(offset: number): Uint8Array {
    return new Uint8Array(this.#chunk.subarray(this.#start + offset, this.#end));
  }

  /** Starts a record. Discards the previous record if it was not finished. */
  start(): void {
    this.#end = this.#start;
  }

  /** Finishes the open record, and returns its size in bytes. */
  finish(): number {
    const length = this.#end - this.#start;
    this.#start = this.#end;
    return length;
  }

  /** Emits the finished records. */
  flush(): void {
    if (this.#start === this.#emittedEnd) return;
    this.#emit(this.#chunk.subarray(this.#emittedEnd, this.#start));
    this.#emittedEnd = this.#start;
  }

  bytes(bytes: Uint8Array): void {
    const { length } = bytes;
    const chunk = this.#reserve(length);
    const at = this.#end;
    if (length > SHORT_BYTES) chunk.set(bytes, at);
    else for (let i = 0; i < length; i++) chunk[at + i] = bytes[i]!;
    this.#end = at + length;
  }

  /** Appends `text` unescaped, as UTF-8. This is the slowest way to append. */
  text(text: string): void {
    const chunk = this.#reserve(Buffer.byteLength(text));
    this.#end += chunk.write(text, this.#end);
  }

  /**
   * Appends `text` in quotes if it is printable ASCII that needs no escaping in JSON. Otherwise
   * appends nothing and returns false.
   */
  quotedIfPlain(text: string): boolean {
    const { length } = text;
    const chunk = this.#reserve(length + 2);
    let at = this.#end;
    chunk[at++] = QUOTE;
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i);
      if (code < 0x20 || code > 0x7e || code === QUOTE || code === BACKSLASH) return false;
      chunk[at++] = code;
    }
    chunk[at++] = QUOTE;
    this.#end = at;
    return true;
  }

  /** Appends a number in decimal. */
  number(value: number): void {
    if (!(value >= 0 && value <= MAX_INT32 && Number.isInteger(value))) {
      this.text(String(value));
      return;
    }
    let rest = value | 0;
    let length = 1;
    for (let limit = 10; limit <= rest; limit *= 10) length++;
    const chunk = this.#reserve(length);
    for (let at = this.#end + length - 1; at >= this.#end; at--) {
      chunk[at] = ZERO + (rest % 10);
      rest = (rest / 10) | 0;
    }
    this.#end += length;
  }

  /** Removes the last `count` bytes of the open record. */
  drop(count: number): void {
    this.#end -= count;
  }

  /** Returns the chunk, with space for `count` more bytes at `#end`. */
  #reserve(count: number): Buffer {
    if (this.#end + count > this.#chunk.length) this.#moveToNewChunk(count);
    return this.#chunk;
  }

  #moveToNewChunk(count: number): void {
    this.flush();
    const open = this.#chunk.subarray(this.#start, this.#end);
    this.#chunk = Buffer.allocUnsafeSlow(Math.max(CHUNK_BYTES, 2 * (open.length + count)));
    this.#chunk.set(open);
    this.#emittedEnd = this.#start = 0;
    this.#end = open.length;
  }
}
