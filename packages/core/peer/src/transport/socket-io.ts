/**
 * Fast paths for peer socket I/O. Most messages between members are only a few dozen bytes long.
 * For such messages, Node's streams cost more than Raft itself, because they allocate 64 KiB per
 * read and schedule a task after each read and write.
 */

import { writeSync } from "node:fs";
import type { OnReadOpts, Socket } from "node:net";
import { descriptorOf } from "@kvorum/base/node-internals";

const READ_BYTES = 64 * 1024;
/**
 * Size of the slab that short chunks share. The slab is small because a single Raft log entry can
 * keep the whole slab in memory.
 */
const SLAB_BYTES = 4096;
const SHORT_CHUNK_BYTES = SLAB_BYTES / 2;

/**
 * The read buffer that all connections share. Data is copied out of the buffer before the next
 * read.
 */
let readBuffer: Uint8Array | null = null;

/**
 * Creates a socket's `onread` option. Chunks are never overwritten, so views of them may be
 * retained.
 */
export function chunksTo(receive: (chunk: Uint8Array) => void): OnReadOpts {
  readBuffer ??= new Uint8Array(READ_BYTES);
  const buffer = readBuffer;
  let slab = new ArrayBuffer(0);
  let usedBytes = SLAB_BYTES;
  const callback = (length: number): boolean => {
    if (length > SHORT_CHUNK_BYTES) {
      receive(buffer.slice(0, length));
      return true;
    }
    if (usedBytes + length > SLAB_BYTES) {
      slab = new ArrayBuffer(SLAB_BYTES);
      usedBytes = 0;
    }
    const chunk = new Uint8Array(slab, usedBytes, length);
    usedBytes += length;
    chunk.set(buffer.subarray(0, length));
    receive(chunk);
    return true;
  };
  return { buffer, callback };
}

/** Writes directly to a socket's file descriptor while nothing is queued in its stream. */
export class DirectWriter {
  readonly #socket: Socket;
  readonly #descriptor: () => number;

  constructor(socket: Socket) {
    this.#socket = socket;
    this.#descriptor = descriptorOf(socket);
  }

  /** Returns the number of bytes that the kernel accepted. Pass the remainder to `socket.write`. */
  write(bytes: Uint8Array, start: number, length: number): number {
    const descriptor = this.#descriptor();
    if (descriptor < 0 || this.#socket.writableLength > 0) return 0;
    try {
      return writeSync(descriptor, bytes, start, length);
    } catch {
      // The socket is full or broken. The stream's write hits the same condition, and then waits or
      // reports the error.
      return 0;
    }
  }
}
