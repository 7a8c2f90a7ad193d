/**
 * Enforces a shared limit on the memory held for incomplete requests or unsent responses. If the limit is
 * exceeded, messages are evicted from the client that uses the most memory, so that no client can starve the
 * others.
 */

export interface BufferedMessage {
  /** Identifies the client. */
  readonly remoteAddress: string;
  /** Rejects the request, or aborts the response, when it is evicted. */
  readonly evict: () => void;
}

type Shares = Map<BufferedMessage, number>;

export class BufferedMessages {
  readonly maxBytes: number;
  readonly #onEvicted: ((address: string) => void) | undefined;
  /** The bytes that each message holds, grouped by client. */
  readonly #clients = new Map<string, Shares>();
  #heldBytes = 0;

  constructor(maxBytes: number, onEvicted?: (address: string) => void) {
    this.#onEvicted = onEvicted;
    this.maxBytes = maxBytes;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /**
   * Records how many bytes a request currently holds. The call may synchronously evict this request
   * or others.
   */
  book(request: BufferedMessage, bytes: number): void {
    this.#set(request, bytes);
    while (this.#heldBytes > this.maxBytes) {
      const shares = this.#greediest();
      const leaving = shares.has(request) ? request : largestOf(shares);
      this.#set(leaving, 0);
      this.#onEvicted?.(leaving.remoteAddress);
      leaving.evict();
    }
  }

  #set(request: BufferedMessage, bytes: number): void {
    const { remoteAddress } = request;
    const known = this.#clients.get(remoteAddress);
    if (known === undefined && bytes === 0) return;
    const shares: Shares = known ?? new Map();
    this.#heldBytes += bytes - (shares.get(request) ?? 0);
    if (bytes > 0) shares.set(request, bytes);
    else shares.delete(request);
    if (shares.size > 0) this.#clients.set(remoteAddress, shares);
    else this.#clients.delete(remoteAddress);
  }

  #greediest(): Shares {
    let found: Shares = new Map();
    let mostBytes = 0;
    for (const shares of this.#clients.values()) {
      let bytes = 0;
      for (const share of shares.values()) bytes += share;
      if (bytes <= mostBytes) continue;
      mostBytes = bytes;
      found = shares;
    }
    return found;
  }
}

function largestOf(shares: Shares): BufferedMessage {
  return [...shares].reduce((largest, one) => (one[1] > largest[1] ? one : largest))[0];
}
