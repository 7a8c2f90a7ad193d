/**
 * A transport-independent HTTP request and response, carried by an HTTP/1.1 connection, an HTTP/2
 * stream or a WebSocket. Handlers are written against this interface.
 *
 * A response is either one `respond` call, or `begin`, any number of `write` calls, and `end`.
 * Calls after the response has finished or the client has disconnected are no-ops.
 */

import type { Requester } from "@kvorum/base";

export interface BodyReader {
  /** Receives a chunk of the body. The reader may retain the chunk. */
  onChunk(chunk: Uint8Array): void;
  /** Reports how much of the next chunk a WebSocket has received, which it delivers only when complete. */
  onPartialChunk?(bytes: number): void;
  /** The body is complete. */
  onEnd(): void;
}

export interface HttpExchange extends Requester {
  readonly via: "http";
  /** The HTTP method, as sent. */
  readonly method: string;
  /** The request target as sent: path and query, rarely a whole URL or `*`. */
  readonly target: string;
  /** Returns all values of a header, joined according to HTTP rules. `name` must be lowercase. */
  header(name: string): string | undefined;
  /** All headers in the order sent, with lowercase names. Repeated headers are separate entries. */
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly remoteAddress: string;
  /** An object that all requests of one connection share. */
  readonly connection?: object;
  /** The connection is encrypted. */
  readonly isSecure: boolean;
  /** Common name of the verified client certificate. */
  readonly tlsCommonName: string | null;
  /**
   * True if the body stays open until the connection closes. In that case, the first value in the
   * body is treated as the whole request.
   */
  readonly isConversation: boolean;
  /** True if the headers show that the body is empty, so that it need not be read. */
  readonly hasNoBody?: boolean;
  /** True over HTTP/1.1, where the client sees each `write` as one HTTP chunk. */
  readonly hasChunks?: boolean;
  /** True over HTTP/1.0, where `destroy` resets the connection if the response has started. */
  readonly isHttp10?: boolean;

  /** Adds a response header. Must be called before the response starts. */
  setHeader(name: string, value: string): void;
  /** Sends a complete response. Adds Content-Length unless `isChunked` is set. */
  respond(status: number, body: string | Uint8Array, options?: { isChunked?: boolean }): void;
  /** Starts a streamed response by sending the status and headers. */
  begin(status: number): void;
  /** Whether the status has been sent. After that, it is too late to send an error response. */
  readonly hasBegun: boolean;
  /**
   * Writes part of a streamed response. Returns false if the buffered output exceeds the limit.
   * `onDrain` signals when writing may resume.
   */
  write(data: string | Uint8Array): boolean;
  onDrain(callback: () => void): void;
  readonly bufferedBytes: number;
  /**
   * Number of output bytes sent so far. The count increases as the client reads, even during a
   * single long write.
   */
  readonly takenBytes: number;
  /** The descriptor of the socket for which pending output waits, or -1. */
  readonly outputDescriptor?: number;
  end(): void;
  /** Aborts the connection or stream, so that the client sees an incomplete response. */
  destroy(): void;
  /**
   * Whether to send the response after the client half-closes the connection. That looks like a
   * disconnect, so it defaults to false unless pipelined requests follow. Set it to true for responses
   * that will be ready soon, and to false for a request that can wait indefinitely.
   */
  respondsAfterHalfClose: boolean;
  /** Set it for a watch, which the client can resume. Shutdown then waits only while the client reads. */
  isWatch?: boolean;
  /**
   * Registers a callback that runs once if the client disconnects before the response is complete.
   * If the client has already disconnected, the callback runs immediately.
   */
  onGone(callback: () => void): void;

  /**
   * Starts delivering the request body to `reader`. Must be called at most once. If this method is
   * never called, the body is discarded.
   */
  readBody(reader: BodyReader): void;
  /**
   * @param stopsReadAhead - leaves further input in the kernel. This saves memory, but hides a
   *   disconnect until `resumeBody` is called.
   */
  pauseBody(stopsReadAhead?: boolean): void;
  resumeBody(): void;
}
