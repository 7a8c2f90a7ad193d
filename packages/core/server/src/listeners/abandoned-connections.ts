/**
 * Detects held connections whose clients have left. Their requests must not run, because the clients
 * may have written newer values through another member since. A socket reports the end of its input
 * only after the preceding bytes have been read.
 */

import type { Duplex } from "node:stream";
import { setSuspendAwareTimeout, type Timers } from "@kvorum/base";

/** How long to wait for more input if TCP flow control had stopped the client. */
const QUIET_MS = 200;
/** Limits for reading ahead on one connection. Beyond them, the connection is served. */
const MAX_BYTES = 16 << 20;
const MAX_WAITS = 25;

export class AbandonedConnections {
  readonly #timers: Timers;
  /** Connections with a full buffer are checked one at a time, which bounds the memory. */
  #lastLargeCheck: Promise<void> = Promise.resolve();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Closes the socket if its client has left. Otherwise calls `serve`, with the input unread. */
  check(socket: Duplex, serve: () => void): void {
    if (socket.readableLength === 0) serve();
    else if (socket.readableLength < socket.readableHighWaterMark)
      void this.#readAhead(socket, 0, serve);
    else
      this.#lastLargeCheck = this.#lastLargeCheck.then(() =>
        this.#readAhead(socket, QUIET_MS, serve),
      );
  }

  async #readAhead(socket: Duplex, quietMs: number, serve: () => void): Promise<void> {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const read = (): void => {
      while (bytes < MAX_BYTES) {
        const chunk: Buffer | null = socket.read();
        if (chunk === null) return;
        chunks.push(chunk);
        bytes += chunk.length;
      }
    };
    read();
    // A GET has no effects, and a client that has only half-closed still expects the response.
    if (chunks[0]?.toString("latin1", 0, 4) !== "GET ") {
      socket.on("readable", read);
      for (let waits = 0, seen = 0; seen < bytes && waits < MAX_WAITS; waits++) {
        seen = bytes;
        await this.#sleep(quietMs);
      }
      socket.off("readable", read);
    }
    if (socket.readableEnded) socket.destroy();
    if (socket.destroyed) return;
    socket.unshift(Buffer.concat(chunks));
    // Node.js leaves the mode of a "readable" listener only on the next tick.
    this.#timers.soon(() => socket.destroyed || serve());
  }

  #sleep(durationMs: number): Promise<void> {
    return new Promise((resolve) => {
      if (durationMs === 0) this.#timers.after(0, resolve);
      // After a stall, a plain timer would fire before the input that has arrived is read.
      else setSuspendAwareTimeout(this.#timers, durationMs, resolve);
    });
  }
}
