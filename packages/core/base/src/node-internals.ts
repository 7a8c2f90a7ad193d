/**
 * This file contains every use of undocumented Node.js APIs. `npm run check` rejects such uses
 * elsewhere. Each hook has a test in `node-internals.test.ts` that fails if Node.js stops
 * supporting the hook. A hook must either save a measured amount of time per request or provide
 * behavior that no public API offers.
 *
 * The timings are CPU time on Node.js 26. Socket timings are per round trip with a 100-byte request
 * and response. Such a round trip takes about 24 us through the public stream API.
 */

import type { Server as HttpServer } from "node:http";
import type { Server, Socket } from "node:net";
import type { TLSSocket } from "node:tls";

interface StreamHandle {
  readonly fd?: number;
  readonly bytesWritten?: number;
  readonly writeQueueSize?: number;
  readonly reading?: boolean;
  close?(): void;
  getServername?(): string | false;
  readStart?(): number;
  readStop?(): number;
  useUserBuffer?(buffer: Uint8Array): void;
}

/** Returns the socket's native handle, or null once the socket is destroyed. */
function handleOf(socket: Socket | Server): StreamHandle | null {
  return (socket as { readonly _handle?: StreamHandle | null })._handle ?? null;
}

// Optimizations --------------------------------------------------------------------------------

/**
 * Buffer's native latin1 decoder, which accepts any Uint8Array as `this`. It takes 220 ns per key;
 * wrapping the array in a Buffer to use the public method takes 350 to 550 ns.
 */
export const { latin1Slice } = Buffer.prototype as unknown as {
  latin1Slice(this: Uint8Array, start: number, end: number): string;
};

/**
 * Makes a socket read into `buffer` and call `onRead` instead of emitting `data`, which saves 1.7 us.
 * The public `onread` option does the same, but only for outgoing connections. Returns false if the
 * caller must listen for `data` events instead.
 */
export function readIntoBuffer(
  socket: Socket,
  buffer: Uint8Array,
  onRead: (length: number) => void,
): boolean {
  const symbols = Object.getOwnPropertySymbols(socket);
  const [target, callback, generator] = ["kBuffer", "kBufferCb", "kBufferGen"].map((name) =>
    symbols.find((symbol) => symbol.description === name),
  );
  const handle = handleOf(socket);
  if (!target || !callback || !generator || handle?.useUserBuffer === undefined) return false;
  Object.assign(socket, { [target]: buffer, [callback]: onRead, [generator]: null });
  handle.useUserBuffer(buffer);
  return true;
}

/**
 * Writes without the stream's queue, and calls `done` synchronously if the kernel accepts everything.
 * Saves 0.5 us. Only one write may be in progress, and the caller must not also use `socket.write`.
 */
export function writeUnqueued(
  socket: Socket,
  bytes: Uint8Array,
  done: (error?: Error | null) => void,
): void {
  socket._write(bytes, "buffer" as BufferEncoding, done);
}

/**
 * Returns a getter for the socket's file descriptor. Writing to the descriptor with `fs.writeSync`
 * lets the caller reuse its buffer without a copy, which `socket.write` does not. The getter returns
 * -1 for TLS sockets, on Windows, and once the descriptor may have been closed and reused.
 */
export function descriptorOf(socket: Socket): () => number {
  const isEncrypted = (socket as Partial<TLSSocket>).encrypted === true;
  const descriptor = isEncrypted ? -1 : (handleOf(socket)?.fd ?? -1);
  return () => (handleOf(socket) === null ? -1 : descriptor);
}

// Behavior without a public API ----------------------------------------------------------------

/**
 * The number of written bytes that the kernel has accepted. The public counters change only when a whole
 * write completes, so they cannot distinguish a slow client from a stalled one.
 */
export function takenBytes(socket: Socket): number {
  // A TLS handle also counts only whole writes.
  const handle = handleOf(rawSocketOf(socket as TLSSocket) ?? socket);
  return (handle?.bytesWritten ?? 0) - (handle?.writeQueueSize ?? 0);
}

/**
 * Sets how much a paused socket, and each HTTP request on it, buffers. The public option of a server
 * also sets the mark for writes.
 */
export function setReadableHighWaterMark(socket: Socket, bytes: number): void {
  const state = (socket as Socket & { _readableState?: { highWaterMark: number } })._readableState;
  if (state !== undefined) state.highWaterMark = bytes;
}

/**
 * Leaves further input of a flowing socket in the kernel. After `pause`, Node.js would continue to read
 * until its buffers are full.
 */
export function stopReading(socket: Socket): void {
  const handle = handleOf(socket);
  if (handle?.readStop === undefined) socket.pause();
  else handle.readStop();
}

/** Undoes `stopReading`. If Node.js has stopped reading too, it restarts when its buffers drain. */
export function restartReading(socket: Socket): void {
  const handle = handleOf(socket);
  if (handle?.readStart === undefined) socket.resume();
  else if (handle.reading === true && socket.readable) handle.readStart();
}

/**
 * Returns the connection that a server-side TLS socket wraps. If the result is null, the caller
 * must reject the connection.
 */
export function rawSocketOf(socket: TLSSocket): Socket | null {
  return (socket as TLSSocket & { readonly _parent?: Socket })._parent ?? null;
}

/** Returns the descriptor on which a server listens, or -1 if it is closed or has none. */
export function listeningDescriptorOf(server: Server): number {
  return handleOf(server)?.fd ?? -1;
}

/**
 * Returns the descriptor of the connection that carries a socket, or -1 if it is closed or has
 * none. Bytes written to it bypass any encryption.
 */
export function transportDescriptorOf(socket: Socket): number {
  return handleOf(socket)?.fd ?? -1;
}

/** Lets an HTTP server send a response after the client has half-closed the connection. */
export function allowHttpHalfOpen(server: HttpServer): void {
  Object.assign(server, { httpAllowHalfOpen: true });
}

/**
 * Resumes a socket unless its HTTP server has paused it because of unsent responses. The server
 * would fail an assertion on further input, and resumes the socket itself.
 */
export function resumeHttpSocket(socket: Socket): void {
  if ((socket as { readonly _paused?: boolean })._paused !== true) socket.resume();
}

/** Makes an HTTP server call `close` instead of closing the socket after a `Connection: close` response. */
export function overrideHttpClose(socket: Socket, close: () => void): void {
  socket.destroySoon = close;
}

/**
 * Closes an HTTP server and its idle connections, except `spared`. Node.js treats a connection as
 * idle as soon as its handler has ended the response, and offers no way to exclude one.
 */
export function closeHttpServer(server: HttpServer, spared: readonly Socket[]): void {
  const originals = spared.map((socket) => [socket, socket.destroy.bind(socket)] as const);
  for (const socket of spared) socket.destroy = () => socket;
  try {
    server.close();
  } finally {
    for (const [socket, destroy] of originals) socket.destroy = destroy;
  }
}

/**
 * Whether the peer has closed its side of the connection. The `end` event and `readableEnded` report
 * this only after the buffered input has been read.
 */
export function hasReceivedEnd(socket: Socket): boolean {
  const { _readableState } = socket as { readonly _readableState?: { readonly ended?: boolean } };
  return _readableState?.ended === true;
}

/**
 * Closes a socket's descriptor without destroying the socket, after the connection has moved to a
 * duplicate of the descriptor. The socket emits `close` only after `destroy`.
 */
export function closeDescriptor(socket: Socket): void {
  handleOf(socket)?.close?.();
  Object.assign(socket, { _handle: null });
}

/**
 * Receives the `newSession` events of one connection, which the server emits without the socket. The
 * connection sends nothing until `release` is called. Also sets `servername`, which a TLS 1.2
 * connection would get only after the release. The alert test in `io-threads.test.ts` covers it.
 */
export function onNewSession(socket: TLSSocket, listener: (release: () => void) => void): void {
  const emit = (event: string, _id: Buffer, _session: Buffer, release: () => void): boolean => {
    if (event !== "newSession") return false;
    // At any other time, the TLS state may have been freed, and this call would abort the process.
    Object.assign(socket, { servername: handleOf(socket)?.getServername?.() });
    listener(release);
    return true;
  };
  Object.assign(socket, { server: { emit } });
}
