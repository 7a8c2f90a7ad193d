import { writeSync } from "node:fs";
import type { Socket } from "node:net";
import { descriptorOf, readIntoBuffer } from "@kvorum/base/node-internals";

/** Time without progress after which output for a socket whose counterpart has closed is dropped. */
const FLUSH_TIMEOUT_MS = 30_000;
const READ_BYTES = 256 * 1024;

/** All sockets read into this buffer, so that forwarding allocates only under backpressure. */
let readBuffer: Uint8Array | undefined;

/**
 * Pipes two sockets together. A half-close is passed on in each direction independently. If one
 * socket closes, the other closes after it has sent the bytes that were already forwarded to it.
 *
 * @param onFirstByte - receives the first byte that `a` sends.
 */
export function splice(a: Socket, b: Socket, onFirstByte?: (byte: number) => void): void {
  forward(a, b, onFirstByte);
  forward(b, a);
}

function forward(from: Socket, to: Socket, onFirstByte?: (byte: number) => void): void {
  const descriptor = descriptorOf(to);
  const onChunk = (chunk: Uint8Array): void => {
    onFirstByte?.(chunk[0]!);
    onFirstByte = undefined;
    if (!to.writable) return;
    const written = to.writableLength === 0 ? writeDirectly(descriptor(), chunk) : 0;
    if (written < chunk.length && !to.write(Buffer.from(chunk.subarray(written)))) from.pause();
  };
  from.allowHalfOpen = true;
  to.on("drain", () => from.resume());
  from.resume();
  for (let chunk = from.read(); chunk !== null; chunk = from.read()) onChunk(chunk);
  const buffer = (readBuffer ??= new Uint8Array(READ_BYTES));
  readIntoBuffer(from, buffer, (length) => onChunk(buffer.subarray(0, length)));
  from.on("data", onChunk);
  if (from.readableEnded) to.end();
  else from.on("end", () => to.end());
  from.on("close", () => {
    // Closing a socket with unread input resets the connection, which discards unsent output.
    to.resume();
    to.setTimeout(FLUSH_TIMEOUT_MS, () => to.destroy());
    to.destroySoon();
  });
}

/** Returns the number of bytes that the kernel has accepted. */
function writeDirectly(descriptor: number, bytes: Uint8Array): number {
  try {
    return descriptor < 0 ? 0 : writeSync(descriptor, bytes);
  } catch {
    // The socket's own write waits if the kernel's buffer is full, and reports any other error.
    return 0;
  }
}
