import type { Writable } from "node:stream";

/** Sends the socket's writes of the current tick in one system call. */
export function corkUntilNextTick(socket: Writable): void {
  if (socket.writableCorked > 0) return;
  socket.cork();
  process.nextTick(() => socket.uncork());
}
