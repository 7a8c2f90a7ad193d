/**
 * Holds the connections that arrive on any listener before the member is ready. Held connections
 * are not read, so client disconnects go unnoticed. Without a limit, a member that waits a long
 * time for a quorum would run out of file descriptors. When the limit is exceeded, the oldest
 * connection is closed, because its client has most likely disconnected.
 */

import type { Duplex } from "node:stream";
import type { Scheduler } from "@kvorum/base";

export class HeldConnections {
  readonly #maxCount: number;
  readonly #scheduler: Scheduler;
  /** The listener of each connection, oldest first. */
  readonly #owners = new Map<Duplex, object>();

  constructor(options: { readonly maxCount: number; readonly scheduler: Scheduler }) {
    this.#maxCount = options.maxCount;
    this.#scheduler = options.scheduler;
  }

  add(owner: object, socket: Duplex): void {
    this.#owners.set(socket, owner);
    if (this.#owners.size <= this.#maxCount) return;
    const [oldest] = this.#owners.keys();
    this.#owners.delete(oldest!);
    oldest!.destroy();
  }

  /** Returns the connections held for `owner`. */
  of(owner: object): Duplex[] {
    return [...this.#owners.keys()].filter((socket) => this.#owners.get(socket) === owner);
  }

  delete(socket: Duplex): void {
    this.#owners.delete(socket);
  }

  /** Passes the connections held for `owner` to `take`, oldest first. The work is time-sliced. */
  release(owner: object, take: (socket: Duplex) => void): void {
    const entries = this.#owners.entries();
    this.#scheduler.run("connections", () => {
      const { done, value } = entries.next();
      if (done === true) return false;
      const [socket, listener] = value;
      if (listener === owner && this.#owners.delete(socket) && !socket.destroyed) take(socket);
      return true;
    });
  }

  /** Closes the listener's connections. */
  drop(owner: object): void {
    for (const [socket, listener] of this.#owners) {
      if (listener !== owner) continue;
      this.#owners.delete(socket);
      socket.destroy();
    }
  }
}
