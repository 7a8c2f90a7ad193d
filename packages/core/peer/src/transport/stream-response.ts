/**
 * Parses the response to a stream request: the headers, and then a body that is chunked or lasts
 * until the connection closes. See RFC 9112, sections 2 to 7.
 *
 * Node's parser would copy each chunk and pass it through two stream objects. This one delivers
 * views of the socket's chunks.
 */

/** Thrown if a response is not valid HTTP/1.1 or exceeds a limit. */
export class ResponseError extends Error {
  override readonly name = "ResponseError";
}

export interface ResponseSink {
  responseHead(status: number, serverVersion: string | undefined): void;
  /** Receives body bytes as a view of the socket's chunk. */
  responseBody(bytes: Uint8Array): void;
}

const LF = 10;
const CR = 13;
/** Maximum length of a chunk size line, including extensions. */
const MAX_LINE_BYTES = 4096;

export class ResponseReader {
  readonly #sink: ResponseSink;
  readonly #maxHeadBytes: number;
  #awaited: "head" | "chunk size" | "extension" | "data" | "chunk end" | "nothing" = "head";
  /** The headers received so far. */
  #head = "";
  #isChunked = false;
  /** Bytes remaining in the current chunk, or in a body that is not chunked. */
  #missingBytes = 0;
  #lineBytes = 0;

  constructor(sink: ResponseSink, maxHeadBytes: number) {
    this.#sink = sink;
    this.#maxHeadBytes = maxHeadBytes;
  }

  /**
   * Returns true once the response is complete. Any further bytes are ignored.
   * @throws ResponseError, after which the connection is unusable.
   */
  feed(chunk: Uint8Array): boolean {
    let position = 0;
    while (position < chunk.length && this.#awaited !== "nothing") {
      if (this.#awaited === "data") {
        const end = Math.min(chunk.length, position + this.#missingBytes);
        this.#missingBytes -= end - position;
        if (this.#missingBytes === 0) this.#awaited = this.#isChunked ? "chunk end" : "nothing";
        this.#sink.responseBody(chunk.subarray(position, end));
        position = end;
      } else if (this.#awaited === "head") this.#readHead(chunk[position++]!);
      else if (this.#awaited === "chunk end") this.#readChunkEnd(chunk[position++]!);
      else this.#readChunkSize(chunk[position++]!);
    }
    return this.#awaited === "nothing";
  }

  #readHead(byte: number): void {
    this.#head += String.fromCharCode(byte);
    const head = this.#head;
    if (head.length > this.#maxHeadBytes) {
      throw new ResponseError(`headers exceed ${this.#maxHeadBytes} bytes`);
    }
    if (byte !== LF || !head.endsWith("\r\n\r\n")) return;
    this.#head = "";
    const status = Number(/^HTTP\/1\.[01] (\d{3})\b.*\r\n(?:[^:\r]+:.*\r\n)*\r\n$/.exec(head)?.[1]);
    if (!status || status === 101) throw new ResponseError("not an HTTP/1.1 response");
    if (status < 200) return;
    const header = (name: string) => new RegExp(`^${name}:(.*)`, "im").exec(head)?.[1]?.trim();
    const encoding = header("transfer-encoding")?.toLowerCase();
    const length = header("content-length");
    if (encoding === "chunked") {
      this.#isChunked = true;
      this.#awaited = "chunk size";
    } else if (encoding === undefined && /^\d{1,15}$/.test(length ?? "0")) {
      this.#missingBytes = Number(length ?? Number.POSITIVE_INFINITY);
      this.#awaited = this.#missingBytes === 0 ? "nothing" : "data";
    } else throw new ResponseError("invalid Transfer-Encoding or Content-Length");
    this.#sink.responseHead(status, header("x-server-version"));
  }

  #readChunkSize(byte: number): void {
    if (++this.#lineBytes > MAX_LINE_BYTES) throw new ResponseError("chunk line too long");
    const digit = this.#awaited === "chunk size" ? hexDigit(byte) : -1;
    if (digit >= 0) this.#missingBytes = this.#missingBytes * 16 + digit;
    else if (this.#lineBytes === 1 || !Number.isSafeInteger(this.#missingBytes)) {
      throw new ResponseError("invalid chunk size");
    } else if (byte !== LF) this.#awaited = "extension";
    else this.#awaited = this.#missingBytes === 0 ? "nothing" : "data";
  }

  #readChunkEnd(byte: number): void {
    this.#lineBytes = 0;
    if (byte === LF) this.#awaited = "chunk size";
    else if (byte !== CR) throw new ResponseError("chunk is longer than its declared size");
  }
}

function hexDigit(byte: number): number {
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  const letter = byte | 0x20;
  return letter >= 0x61 && letter <= 0x66 ? letter - 0x57 : -1;
}
