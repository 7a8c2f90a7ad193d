import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import { concatBytes, EMPTY_BYTES } from "./bytes.ts";
import { ValueError } from "./go-values.ts";

const LINE_FEED = 0x0a;
const UTF8_MARK_BYTES = 3;

/**
 * Splits chunked input at line feeds, and removes a UTF-8 byte order mark. Invalid UTF-8 is
 * preserved, because lines may contain keys and values.
 */
export class LineReader {
  readonly #lines: Uint8Array[] = [];
  #rest: Uint8Array = EMPTY_BYTES;
  #isFirst = true;

  push(chunk: Uint8Array): void {
    const bytes = concatBytes([this.#rest, chunk]);
    let start = 0;
    for (let at = bytes.indexOf(LINE_FEED); at >= 0; at = bytes.indexOf(LINE_FEED, start)) {
      this.#lines.push(bytes.subarray(start, at));
      start = at + 1;
    }
    this.#rest = bytes.subarray(start);
  }

  /** Removes and returns the input that `next` has not returned. */
  drain(): Uint8Array {
    const lineFeed = Uint8Array.of(LINE_FEED);
    const lines = this.#lines.splice(0).flatMap((line) => [line, lineFeed]);
    const bytes = concatBytes([...lines, this.#rest]);
    this.#rest = EMPTY_BYTES;
    return bytes;
  }

  /** Signals the end of the input. */
  end(): void {
    if (this.#rest.length > 0) this.#lines.push(this.#rest);
    this.#rest = EMPTY_BYTES;
  }

  /**
   * Returns the next line without its line feed, or null if none is available yet.
   *
   * @throws ValueError if the input starts like UTF-16, which would silently change a password
   */
  next(): Uint8Array | null {
    const line = this.#lines.shift() ?? null;
    if (line === null || !this.#isFirst) return line;
    this.#isFirst = false;
    const encoding = getBOMEncoding(line);
    if (encoding === null && !line.subarray(0, 2).includes(0)) return line;
    if (encoding === "utf-8") return line.subarray(UTF8_MARK_BYTES);
    throw new ValueError("it is UTF-16: convert it to UTF-8");
  }
}
