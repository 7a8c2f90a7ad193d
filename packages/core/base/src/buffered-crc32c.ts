import type { Crc32c } from "./crc32c.ts";

const BUFFER_BYTES = 64 * 1024;
/** From this length, copying a part costs more than a call of the checksum function. */
const DIRECT_BYTES = 4096;

/** Computes the checksum of many short parts with few calls of a native checksum function. */
export class BufferedCrc32c {
  readonly #crc32c: Crc32c;
  readonly #buffer = new Uint8Array(BUFFER_BYTES);
  #bufferedBytes = 0;
  /** Checksum of all input except the bytes in the buffer. */
  #checksum = 0;

  constructor(crc32c: Crc32c) {
    this.#crc32c = crc32c;
  }

  /** The checksum of all input so far. */
  get value(): number {
    this.#flush();
    return this.#checksum;
  }

  set value(checksum: number) {
    this.#bufferedBytes = 0;
    this.#checksum = checksum;
  }

  add(bytes: Uint8Array): void {
    if (bytes.length >= DIRECT_BYTES) {
      this.#checksum = this.#crc32c(bytes, this.value);
      return;
    }
    if (bytes.length > BUFFER_BYTES - this.#bufferedBytes) this.#flush();
    this.#buffer.set(bytes, this.#bufferedBytes);
    this.#bufferedBytes += bytes.length;
  }

  #flush(): void {
    if (this.#bufferedBytes === 0) return;
    this.value = this.#crc32c(this.#buffer.subarray(0, this.#bufferedBytes), this.#checksum);
  }
}
