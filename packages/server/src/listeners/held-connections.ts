/**
 * Connections that arrived on any listener before the member was ready. They are not read, so a client
 * that disconnects goes unnoticed, and a member that waits long for a quorum would run out of file
 * descriptors. Above the limit the oldest connection is closed, since its client has most likely left.
 */

import type { Socket } from "node:net";
import type { Scheduler } from "@kvorum/base";

export class HeldConnections {
  readonly #maxCount: number;
  readonly #scheduler: Scheduler;
  /** The listener of each connection, oldest first. */
  readonly #owners = new Map<Socket, object>();

  constructor(options: { readonly maxCount: number; readonly scheduler: Scheduler }) {
    this.#maxCount = options.maxCount;
    this.#scheduler = options.scheduler;
  }

  add(owner: object, socket: Socket): void {
    this.#owners.set(socket, owner);
    if (this.#owners.size <= this.#maxCount) return;
    const [oldest] = this.#owners.keys();
    this.#owners.delete(oldest!);
    oldest!.destroy();
  }

  /** Passes the listener's connections to `take`, oldest first and time-sliced. */
  release(owner: object, take: (socket: Socket) => void): void {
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
