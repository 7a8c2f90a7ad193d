/**
 * An incremental HTTP/1.1 response parser. It parses the headers, and then a body that is chunked,
 * has a fixed length, or is delimited by connection close. See RFC 9112, sections 2 to 7.
 *
 * This parser is used instead of Node's because it carries the Raft streams. It delivers each
 * socket chunk as views, with no intermediate stream object. Headers and chunk lines are limited in
 * size. Trailers, chunk extensions and informational (1xx) responses are skipped.
 */

/** Thrown if a response is not valid HTTP/1.1 or exceeds a limit. */
export class ResponseError extends Error {
  override readonly name = "ResponseError";
}

export interface ResponseHead {
  readonly status: number;
  /** Headers by lower-case name. Only the first of any duplicates is kept. */
  readonly headers: ReadonlyMap<string, string>;
  /** Whether the connection can be reused for another request. */
  readonly keepsAlive: boolean;
}

export interface ResponseSink {
  responseHead(head: ResponseHead): void;
  /** Receives body bytes as a view of the socket's chunk. */
  responseBody(bytes: Uint8Array): void;
  responseEnd(): void;
}

type Awaited = "head" | "chunk size" | "chunk" | "chunk end" | "trailers" | "fixed" | "until close";

const LF = 10;
const CR = 13;
/** Maximum length of a chunk size line (including extensions) or a trailer line. */
const MAX_LINE_BYTES = 4096;
const MAX_TRAILER_LINES = 100;

export class ResponseReader {
  readonly #sink: ResponseSink;
  readonly #maxHeadBytes: number;
  #awaited: Awaited = "head";
  /** The header bytes received so far. */
  #partialHead: Buffer | null = null;
  /** Bytes remaining in the current chunk or fixed-length body. */
  #missingBytes = 0;
  #chunkBytes = 0;
  #digitsCount = 0;
  #areDigitsOver = false;
  #lineBytes = 0;
  #trailerLines = 0;
  #isStopped = false;

  constructor(sink: ResponseSink, maxHeadBytes: number) {
    this.#sink = sink;
    this.#maxHeadBytes = maxHeadBytes;
  }

  /** Whether the parser is between responses, meaning that no response is partially received. */
  get isIdle(): boolean {
    return this.#awaited === "head" && this.#partialHead === null;
  }

  /** Stops delivery to the sink. May be called from the sink's callbacks. */
  stop(): void {
    this.#isStopped = true;
  }

  /** @throws ResponseError, after which the connection is unusable. */
  feed(chunk: Uint8Array): void {
    let position = 0;
    while (position < chunk.length && !this.#isStopped) {
      switch (this.#awaited) {
        case "head":
          position = this.#readHead(chunk, position);
          break;
        case "chunk size":
          position = this.#readChunkSize(chunk, position);
          break;
        case "chunk":
        case "fixed": {
          const end = Math.min(chunk.length, position + this.#missingBytes);
          this.#missingBytes -= end - position;
          const isEnd = this.#missingBytes === 0;
          const isFixed = this.#awaited === "fixed";
          if (isEnd && !isFixed) this.#awaited = "chunk end";
          this.#sink.responseBody(chunk.subarray(position, end));
          position = end;
          if (isEnd && isFixed) this.#end();
          break;
        }
        case "chunk end":
          position = this.#readChunkEnd(chunk, position);
          break;
        case "trailers":
          position = this.#readTrailers(chunk, position);
          break;
        case "until close":
          this.#sink.responseBody(chunk.subarray(position));
          position = chunk.length;
          break;
      }
    }
  }

  /**
   * Signals that the connection closed. Returns true if that completes a close-delimited response.
   */
  finish(): boolean {
    if (this.#awaited !== "until close" || this.#isStopped) return false;
    this.#end();
    return true;
  }

  #end(): void {
    this.#awaited = "head";
    this.#sink.responseEnd();
  }

  #readHead(chunk: Uint8Array, start: number): number {
    const partial = this.#partialHead;
    const bytes =
      partial === null
        ? Buffer.from(chunk.buffer, chunk.byteOffset + start, chunk.length - start)
        : Buffer.concat([partial, chunk]);
    const end = bytes.indexOf("\r\n\r\n", 0, "latin1");
    if (end < 0 ? bytes.length > this.#maxHeadBytes : end > this.#maxHeadBytes) {
      throw new ResponseError(`headers exceed ${this.#maxHeadBytes} bytes`);
    }
    if (end < 0) {
      this.#partialHead = Buffer.from(bytes);
      return chunk.length;
    }
    this.#partialHead = null;
    const consumed = end + 4 - (partial === null ? 0 : partial.length);
    this.#parseHead(bytes.toString("latin1", 0, end));
    return partial === null ? start + consumed : consumed;
  }

  #parseHead(text: string): void {
    const lines = text.split("\r\n");
    const statusLine = /^HTTP\/1\.([01]) ([1-9][0-9]{2})(?: |$)/.exec(lines[0]!);
    if (statusLine === null) throw new ResponseError("not an HTTP/1.1 response");
    const isHttp11 = statusLine[1] === "1";
    const status = Number(statusLine[2]);
    const headers = new Map<string, string>();
    for (let i = 1; i < lines.length; i++) {
      const line = lines[i]!;
      const colon = line.indexOf(":");
      if (colon <= 0) throw new ResponseError("missing header name");
      const name = line.slice(0, colon).toLowerCase();
      if (!headers.has(name)) headers.set(name, line.slice(colon + 1).trim());
    }
    if (status < 200) {
      if (status === 101) throw new ResponseError("unexpected protocol switch");
      return;
    }
    const connection = (headers.get("connection") ?? "").toLowerCase();
    const encoding = headers.get("transfer-encoding")?.toLowerCase();
    const length = headers.get("content-length");
    const hasEnd = encoding !== undefined || length !== undefined || hasNoBody(status);
    if (encoding !== undefined && encoding !== "chunked") {
      throw new ResponseError(`transfer encoding ${encoding.slice(0, 32)}`);
    }
    if (length !== undefined && !/^[0-9]{1,15}$/.test(length)) {
      throw new ResponseError("invalid Content-Length");
    }
    const keepsAlive = isHttp11 && hasEnd && !connection.includes("close");
    this.#missingBytes = 0;
    if (hasNoBody(status)) this.#awaited = "fixed";
    else if (encoding !== undefined) this.#awaitChunk();
    else if (length !== undefined) {
      this.#awaited = "fixed";
      this.#missingBytes = Number(length);
    } else this.#awaited = "until close";
    const isEmpty = this.#awaited === "fixed" && this.#missingBytes === 0;
    this.#sink.responseHead({ status, headers, keepsAlive });
    if (isEmpty && !this.#isStopped) this.#end();
  }

  #awaitChunk(): void {
    this.#awaited = "chunk size";
    this.#chunkBytes = 0;
    this.#digitsCount = 0;
    this.#areDigitsOver = false;
    this.#lineBytes = 0;
  }

  #readChunkSize(chunk: Uint8Array, position: number): number {
    while (position < chunk.length) {
      const byte = chunk[position++]!;
      if (byte === LF) {
        if (this.#digitsCount === 0) throw new ResponseError("missing chunk size");
        this.#missingBytes = this.#chunkBytes;
        this.#lineBytes = 0;
        this.#trailerLines = 0;
        this.#awaited = this.#chunkBytes === 0 ? "trailers" : "chunk";
        return position;
      }
      if (++this.#lineBytes > MAX_LINE_BYTES) throw new ResponseError("chunk line too long");
      if (this.#areDigitsOver) continue;
      const digit = hexDigit(byte);
      if (digit < 0) {
        this.#areDigitsOver = true;
        continue;
      }
      if (++this.#digitsCount > 16) throw new ResponseError("chunk size exceeds 16 digits");
      this.#chunkBytes = this.#chunkBytes * 16 + digit;
      if (!Number.isSafeInteger(this.#chunkBytes))
        throw new ResponseError("chunk size exceeds 2^53");
    }
    return position;
  }

  #readChunkEnd(chunk: Uint8Array, position: number): number {
    const byte = chunk[position]!;
    if (byte === LF) this.#awaitChunk();
    else if (byte !== CR) throw new ResponseError("chunk is longer than its declared size");
    return position + 1;
  }

  #readTrailers(chunk: Uint8Array, position: number): number {
    while (position < chunk.length) {
      const byte = chunk[position++]!;
      if (byte === LF) {
        if (this.#lineBytes === 0) {
          this.#end();
          return position;
        }
        this.#lineBytes = 0;
        if (++this.#trailerLines > MAX_TRAILER_LINES) throw new ResponseError("too many trailers");
      } else if (byte !== CR && ++this.#lineBytes > MAX_LINE_BYTES) {
        throw new ResponseError("trailer line too long");
      }
    }
    return position;
  }
}

function hasNoBody(status: number): boolean {
  return status === 204 || status === 304;
}

function hexDigit(byte: number): number {
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  const letter = byte | 0x20;
  return letter >= 0x61 && letter <= 0x66 ? letter - 0x57 : -1;
}
