/**
 * Short ways to and from a peer's socket. Most messages between members are a few dozen bytes, for
 * which Node's streams cost more than raft does: 64 KiB of new memory for each read, and a task
 * behind each read and write.
 */

import { writeSync } from "node:fs";
import type { OnReadOpts, Socket } from "node:net";
import { descriptorOf } from "@kvorum/base/node-internals";

const READ_BYTES = 64 * 1024;
/** Shared by short chunks. Small, because one entry in raft's log keeps all of it alive. */
const SLAB_BYTES = 4096;
const SHORT_CHUNK_BYTES = SLAB_BYTES / 2;

/** For all connections: each read is copied out of it before the next one. */
let readBuffer: Uint8Array | null = null;

/** The `onread` option of a socket. Chunks stay as they are: views of them may be kept. */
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
      // Full or broken: the stream meets the same, and waits or reports it.
      return 0;
    }
  }
}
