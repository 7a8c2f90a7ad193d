/**
 * Bounds the memory that Node's HTTP parser holds for incomplete request headers. The parser does
 * not report that size, so it is derived from the bytes that each connection has received and the
 * requests that were parsed from them.
 */

import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { BufferBudget } from "./buffer-budget.ts";
import { BufferedMessages } from "./buffered-messages.ts";
import type { HttpBuffers } from "./http-buffers.ts";

/** Ends the headers and a chunked body. Incomplete headers cannot contain it. */
const BLANK_LINE = "\r\n\r\n";
const REQUEST_LINE_BYTES = `  HTTP/1.1${BLANK_LINE}`.length;

interface Connection {
  /** Bytes received that belong to no parsed request. Negative while a body is arriving. */
  unparsedBytes: number;
  /** The latest request, until all of it has arrived. */
  request: IncomingMessage | null;
  release(): void;
}

export class IncompleteHeaders {
  readonly #incomplete: BufferedMessages;
  readonly #budget: BufferBudget | undefined;
  readonly #connections = new WeakMap<Duplex, Connection>();

  constructor(maxBytes: number, buffers?: HttpBuffers) {
    this.#budget = buffers?.requests;
    this.#incomplete =
      buffers?.createCeiling("request", maxBytes) ?? new BufferedMessages(maxBytes);
  }

  /**
   * Starts accounting for a socket. The HTTP server must already have received it.
   * @param evict - must close the connection
   */
  add(socket: Socket, evict: () => void): void {
    const share = {
      remoteAddress: socket.remoteAddress ?? "",
      evict,
      budgetedBytes: 0,
      progress: 0,
    };
    const book = (bytes: number): void => {
      if (bytes === share.budgetedBytes) return;
      share.budgetedBytes = bytes;
      share.progress++;
      this.#budget?.update(share);
      this.#incomplete.book(share, bytes);
    };
    // Runs after the parser has processed the chunk.
    const onData = (chunk: Buffer): void => {
      if (this.#connections.get(socket) === connection) book(heldBytes(connection, chunk));
    };
    const release = (): void => {
      this.#connections.delete(socket);
      socket.off("data", onData).off("close", release);
      book(0);
    };
    const connection: Connection = { unparsedBytes: 0, request: null, release };
    this.#connections.set(socket, connection);
    socket.on("data", onData).on("close", release);
  }

  /** Records that the parser has passed on a request's headers. */
  parsed(request: IncomingMessage): void {
    const connection = this.#connections.get(request.socket);
    if (connection === undefined) return;
    connection.request = request;
    let bytes = request.method!.length + request.url!.length + REQUEST_LINE_BYTES;
    // A name is followed by ": ", and a value by CRLF.
    for (const text of request.rawHeaders) bytes += text.length + 2;
    connection.unparsedBytes -= bytes + Number(request.headers["content-length"] ?? 0);
  }

  /** Stops accounting for a socket that the parser no longer reads. */
  remove(socket: Duplex): void {
    this.#connections.get(socket)?.release();
  }
}

/** Returns the size of the connection's incomplete headers after `chunk` has been parsed. */
function heldBytes(connection: Connection, chunk: Buffer): number {
  connection.unparsedBytes += chunk.length;
  if (connection.request === null) return connection.unparsedBytes;
  if (!connection.request.complete) return 0;
  connection.request = null;
  if (connection.unparsedBytes === 0) return 0;
  // The next request starts within this chunk, so errors of the estimate do not accumulate.
  const blankLine = chunk.lastIndexOf(BLANK_LINE);
  const maxBytes = chunk.length - (blankLine < 0 ? 0 : blankLine + BLANK_LINE.length);
  connection.unparsedBytes = Math.max(0, Math.min(connection.unparsedBytes, maxBytes));
  return connection.unparsedBytes;
}
