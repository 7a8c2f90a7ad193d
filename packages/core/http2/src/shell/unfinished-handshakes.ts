/**
 * Tracks connections from accept until their TLS or HTTP/2 handshake completes.
 *
 * At a limit, a new handshake evicts the slowest pending handshake. Legitimate clients may open
 * many connections in a burst, so a handshake is evicted only if it has been pending for a while.
 * docs/spec/reliability.md 8.
 *
 * Connections with a null address count toward the total limit but not the per-address limit.
 */

interface HandshakeLimits {
  readonly maxTotal: number;
  readonly maxPerAddress: number;
  readonly graceMs: number;
}

interface Handshake<Socket> {
  readonly socket: Socket;
  readonly address: string | null;
  readonly sinceMs: number;
}

export class UnfinishedHandshakes<Socket> {
  /** Oldest first. */
  readonly #all = new Map<Socket, Handshake<Socket>>();
  readonly #byAddress = new Map<string | null, Set<Handshake<Socket>>>();
  readonly #limits: HandshakeLimits;

  constructor(limits: HandshakeLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#all.size;
  }

  add(socket: Socket, address: string | null, nowMs: number): void {
    const handshake = { socket, address, sinceMs: nowMs };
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
  slowestOver(address: string | null, nowMs: number): Socket | null {
    const same = address === null ? undefined : this.#byAddress.get(address);
    let oldest: Handshake<Socket> | undefined;
    if (same !== undefined && same.size >= this.#limits.maxPerAddress) {
      [oldest] = same;
    } else if (this.#all.size >= this.#limits.maxTotal) {
      [oldest] = this.#all.values();
    }
    return oldest !== undefined && nowMs - oldest.sinceMs >= this.#limits.graceMs
      ? oldest.socket
      : null;
  }
}
