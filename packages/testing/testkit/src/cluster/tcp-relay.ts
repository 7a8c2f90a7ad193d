/**
 * A TCP relay in front of one member's peer port. It injects faults that packet filters cannot:
 * latency, stalled connections and connection resets. All peers reach the member through its relay,
 * and the member's outgoing connections go through the peers' relays.
 */

import { connect, createServer, type Server, type Socket } from "node:net";
import type { Random } from "@kvorum/base";

export interface RelayDelay {
  /** Minimum delay for each chunk. */
  readonly baseMs: number;
  /** Maximum additional random delay. Chunks stay in order within each direction. */
  readonly jitterMs: number;
}

/** Backpressure limit: with this many bytes buffered, the relay stops reading from the sender. */
const MAX_HELD_BYTES = 4 * 1024 * 1024;

export class TcpRelay {
  readonly #server: Server;
  readonly #random: Random;
  readonly #target: { readonly host: string; readonly port: number };
  readonly #directions = new Set<Direction>();
  #delay: RelayDelay = { baseMs: 0, jitterMs: 0 };
  #isStalled = false;

  private constructor(target: { host: string; port: number }, random: Random) {
    this.#target = target;
    this.#random = random;
    this.#server = createServer((socket) => this.#accept(socket));
  }

  static async listen(options: {
    readonly host: string;
    readonly port: number;
    readonly random: Random;
  }): Promise<TcpRelay> {
    const relay = new TcpRelay(options, options.random);
    await new Promise<void>((resolve, reject) => {
      relay.#server.once("error", reject);
      relay.#server.listen({ host: "127.0.0.1", port: 0 }, resolve);
    });
    return relay;
  }

  /** The URL that peers should connect to. */
  get url(): string {
    const address = this.#server.address();
    if (address === null || typeof address === "string") throw new Error("the relay is closed");
    return `http://127.0.0.1:${address.port}`;
  }

  /** Sets the delay for bytes that arrive from now on, in both directions. */
  setDelay(delay: RelayDelay): void {
    this.#delay = delay;
  }

  /** Stops forwarding data until `resume`. Connections stay open, and new ones are accepted. */
  stall(): void {
    this.#isStalled = true;
  }

  resume(): void {
    this.#isStalled = false;
    for (const direction of this.#directions) direction.flush();
  }

  /** Drops all connections. Peers can reconnect immediately. */
  reset(): void {
    for (const direction of [...this.#directions]) direction.reset();
  }

  async close(): Promise<void> {
    this.reset();
    await new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
  }

  get isStalled(): boolean {
    return this.#isStalled;
  }

  /** Returns the performance.now() time at which a chunk arriving now should be forwarded. */
  dueMs(): number {
    const { baseMs, jitterMs } = this.#delay;
    const jitter = jitterMs === 0 ? 0 : this.#random.below(jitterMs + 1);
    return performance.now() + baseMs + jitter;
  }

  #accept(near: Socket): void {
    const far = connect(this.#target);
    near.setNoDelay(true);
    far.setNoDelay(true);
    const directions = [new Direction(this, near, far), new Direction(this, far, near)];
    for (const direction of directions) this.#directions.add(direction);
    const end = (): void => {
      for (const direction of directions) {
        this.#directions.delete(direction);
        direction.end();
      }
      near.destroy();
      far.destroy();
    };
    // When either side closes, close both. Half-closed connections are not needed here.
    for (const socket of [near, far]) {
      socket.once("close", end);
      socket.on("error", end);
    }
  }
}

/** One direction of a relayed connection, with its buffered bytes. */
class Direction {
  readonly #relay: TcpRelay;
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #held: { readonly dueMs: number; readonly bytes: Uint8Array }[] = [];
  #heldBytes = 0;
  #timer: NodeJS.Timeout | null = null;

  constructor(relay: TcpRelay, from: Socket, to: Socket) {
    this.#relay = relay;
    this.#from = from;
    this.#to = to;
    from.on("data", (bytes: Uint8Array) => this.#take(bytes));
  }

  /** Forwards the chunks that are due, in arrival order. */
  flush(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    if (this.#relay.isStalled) return;
    const nowMs = performance.now();
    while (this.#held.length > 0 && this.#held[0]!.dueMs <= nowMs) {
      const { bytes } = this.#held.shift()!;
      this.#heldBytes -= bytes.length;
      this.#to.write(bytes);
    }
    if (this.#heldBytes < MAX_HELD_BYTES) this.#from.resume();
    const next = this.#held[0];
    if (next !== undefined) this.#timer = setTimeout(() => this.flush(), next.dueMs - nowMs);
  }

  /**
   * Aborts the connection with destroy() rather than resetAndDestroy(). On a socket that is still
   * connecting or writing, resetAndDestroy() leaves a libuv request that never completes, and the
   * process spins forever. With destroy(), the kernel still sends a TCP reset if there are unread
   * bytes.
   */
  reset(): void {
    this.#from.destroy();
  }

  end(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#held.length = 0;
  }

  #take(bytes: Uint8Array): void {
    this.#held.push({ dueMs: this.#relay.dueMs(), bytes });
    this.#heldBytes += bytes.length;
    if (this.#heldBytes >= MAX_HELD_BYTES) this.#from.pause();
    if (this.#timer === null) this.flush();
  }
}
