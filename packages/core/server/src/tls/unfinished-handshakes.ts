/**
 * Tracks connections from accept until their TLS handshake completes. At a limit, a new handshake
 * evicts the slowest pending handshake. Legitimate clients may open many connections in a burst, so
 * a handshake is evicted only if it has been pending for a while. docs/spec/reliability.md 8.
 *
 * Sockets without an address (Unix sockets) count toward the total limit but not the per-address
 * limit.
 */

import type { Socket } from "node:net";
import {
  HANDSHAKE_GRACE_MS,
  MAX_UNFINISHED_HANDSHAKES,
  MAX_UNFINISHED_HANDSHAKES_PER_ADDRESS,
} from "./limits.ts";

interface Handshake {
  readonly socket: Socket;
  readonly address: string;
  readonly sinceMs: number;
}

export class UnfinishedHandshakes {
  /** Oldest first. */
  readonly #all = new Map<Socket, Handshake>();
  readonly #byAddress = new Map<string, Set<Handshake>>();
  readonly #maxPerAddress: number;

  constructor(options: { readonly maxPerAddress?: number } = {}) {
    this.#maxPerAddress = options.maxPerAddress ?? MAX_UNFINISHED_HANDSHAKES_PER_ADDRESS;
  }

  get size(): number {
    return this.#all.size;
  }

  add(socket: Socket, nowMs: number): void {
    const handshake = { socket, address: socket.remoteAddress ?? "", sinceMs: nowMs };
    this.#all.set(socket, handshake);
    const same = this.#byAddress.get(handshake.address);
    if (same === undefined) this.#byAddress.set(handshake.address, new Set([handshake]));
    else same.add(handshake);
  }

  /** Removes a socket. Does nothing if it is not tracked. */
  delete(socket: Socket): void {
    const handshake = this.#all.get(socket);
    if (handshake === undefined) return;
    this.#all.delete(socket);
    const same = this.#byAddress.get(handshake.address)!;
    same.delete(handshake);
    if (same.size === 0) this.#byAddress.delete(handshake.address);
  }

  /**
   * Returns the socket to evict before another handshake from `address` starts, or null if no
   * socket should be evicted.
   */
  slowestOver(address: string, nowMs: number): Socket | null {
    const same = address === "" ? undefined : this.#byAddress.get(address);
    let oldest: Handshake | undefined;
    if (same !== undefined && same.size >= this.#maxPerAddress) {
      [oldest] = same;
    } else if (this.#all.size >= MAX_UNFINISHED_HANDSHAKES) {
      [oldest] = this.#all.values();
    }
    return oldest !== undefined && nowMs - oldest.sinceMs >= HANDSHAKE_GRACE_MS
      ? oldest.socket
      : null;
  }

  *[Symbol.iterator](): Generator<Socket> {
    yield* this.#all.keys();
  }
}
