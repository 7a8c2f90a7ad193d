import { copyBytes, maxQuotedBytes, writeEscape, writeQuoted } from "@kvorum/base";

/** Receives a chunk of output. The bytes are valid only during the call. */
export type Write = (bytes: Uint8Array) => void;

const INITIAL_BYTES = 1024;
/** Output up to this size is written in one chunk. */
const CHUNK_BYTES = 256 * 1024;
/** Up to this length, a loop encodes a string faster than a native call. */
const SHORT_TEXT_CHARS = 32;
/** Up to this length, a loop encodes base64 faster than two native calls. */
const SHORT_BASE64_BYTES = 128;
const BASE64_DIGITS = Buffer.from(
  "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/",
);
const PADDING = 0x3d;
const NEWLINE = 10;

/** Encodes the text and bytes of one result into a buffer, and writes it whenever it is full. */
export class Output {
  readonly #write: Write;
  #buffer = Buffer.allocUnsafe(INITIAL_BYTES);
  #length = 0;

  constructor(write: Write) {
    this.#write = write;
  }

  text(text: string): this {
    const buffer = this.#reserve(3 * text.length);
    const start = this.#length;
    let count = 0;
    if (text.length <= SHORT_TEXT_CHARS) {
      for (; count < text.length && text.charCodeAt(count) < 0x80; count++) {
        buffer[start + count] = text.charCodeAt(count);
      }
    }
    this.#length += count === text.length ? count : buffer.write(text, start);
    return this;
  }

  bytes(bytes: Uint8Array): this {
    const buffer = this.#reserve(bytes.length);
    this.#length = copyBytes(buffer, this.#length, bytes, 0, bytes.length);
    return this;
  }

  base64(bytes: Uint8Array): this {
    const { length } = bytes;
    const buffer = this.#reserve(4 * Math.ceil(length / 3));
    let at = this.#length;
    if (length > SHORT_BASE64_BYTES) at += buffer.write(bytes.toBase64(), at, "latin1");
    else {
      for (let i = 0; i < length; i += 3) {
        const hasSecond = i + 1 < length;
        const hasThird = i + 2 < length;
        const bits =
          (bytes[i]! << 16) | (hasSecond ? bytes[i + 1]! << 8 : 0) | (hasThird ? bytes[i + 2]! : 0);
        buffer[at++] = BASE64_DIGITS[bits >> 18]!;
        buffer[at++] = BASE64_DIGITS[(bits >> 12) & 63]!;
        buffer[at++] = hasSecond ? BASE64_DIGITS[(bits >> 6) & 63]! : PADDING;
        buffer[at++] = hasThird ? BASE64_DIGITS[bits & 63]! : PADDING;
      }
    }
    this.#length = at;
    return this;
  }

  /** Appends `bytes` like Go's %q. */
  quoted(bytes: Uint8Array): this {
    const buffer = this.#reserve(maxQuotedBytes(bytes));
    this.#length = writeQuoted(buffer, this.#length, bytes);
    return this;
  }

  /** Appends each byte as an escape such as `\x66`. */
  escaped(bytes: Uint8Array): this {
    const buffer = this.#reserve(4 * bytes.length);
    let position = this.#length;
    for (let i = 0; i < bytes.length; i++) position = writeEscape(buffer, position, "x", bytes[i]!);
    this.#length = position;
    return this;
  }

  /** Appends `text` and a newline. */
  line(text = ""): void {
    const buffer = this.text(text).#reserve(1);
    buffer[this.#length++] = NEWLINE;
  }

  bytesLine(bytes: Uint8Array): void {
    this.bytes(bytes).line();
  }

  /** Writes the buffered output. */
  flush(): void {
    if (this.#length > 0) this.#write(this.#buffer.subarray(0, this.#length));
    this.#length = 0;
  }

  /** Returns the buffer, with space for `count` more bytes. Can change `#length`. */
  #reserve(count: number): Buffer {
    if (this.#length + count > this.#buffer.length) this.#makeSpace(count);
    return this.#buffer;
  }

  #makeSpace(count: number): void {
    if (this.#length >= CHUNK_BYTES) this.flush();
    if (this.#length + count <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(2 * (this.#length + count));
    this.#buffer.copy(larger, 0, 0, this.#length);
    this.#buffer = larger;
  }
}
