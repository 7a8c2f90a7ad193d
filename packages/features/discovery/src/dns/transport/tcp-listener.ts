/**
 * Serves DNS over TCP (RFC 7766). Pipelined queries are handled in order, within the member's
 * shared time budget. Reading from a connection is paused while it has unsent responses, which
 * bounds the memory used per connection.
 */

import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import type { TimerHandle, Timers } from "@kvorum/base";
import { MAX_TCP_CONNECTIONS, MAX_TCP_CONNECTIONS_PER_CLIENT, TCP_IDLE_MS } from "../limits.ts";
import { frame, LENGTH_BYTES, type Listener, type ListenerOptions } from "./listener.ts";

export interface TcpListenerOptions extends ListenerOptions {
  readonly connections: TcpConnections;
  readonly timers: Timers;
  readonly runSliced: (job: Iterator<unknown, void>) => Promise<void>;
  /** A connection from any other address is closed immediately. */
  readonly isAllowed: (clientAddress: string) => boolean;
}

/**
 * Tracks the connections of all TCP listeners. Evicts idle connections so that they cannot lock out
 * a new client.
 */
export class TcpConnections {
  /** The client address of each connection, least recently used first. */
  readonly #clients = new Map<Socket, string>();
  readonly #onEvicted: () => void;

  constructor(onEvicted: () => void) {
    this.#onEvicted = onEvicted;
  }

  get size(): number {
    return this.#clients.size;
  }

  add(socket: Socket, client: string): void {
    const all = [...this.#clients.keys()];
    const ofClient = all.filter((other) => this.#clients.get(other) === client);
    if (ofClient.length >= MAX_TCP_CONNECTIONS_PER_CLIENT) this.#evict(ofClient[0]!);
    else if (all.length >= MAX_TCP_CONNECTIONS) this.#evict(all[0]!);
    this.#clients.set(socket, client);
    socket.once("close", () => this.#clients.delete(socket));
  }

  markUsed(socket: Socket, client: string): void {
    if (this.#clients.delete(socket)) this.#clients.set(socket, client);
  }

  closeAll(): void {
    for (const socket of this.#clients.keys()) socket.destroy();
  }

  #evict(socket: Socket): void {
    this.#clients.delete(socket);
    socket.destroy();
    this.#onEvicted();
  }
}

/** @throws the system error, such as EADDRINUSE. */
export async function listenTcp(options: TcpListenerOptions): Promise<Listener> {
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    // Ignore the error, because the close event that follows it is sufficient.
    socket.on("error", () => {});
    const client = socket.remoteAddress;
    // Reject disallowed clients before counting their connections, so that they cannot evict the
    // connections of allowed clients.
    if (client === undefined || !options.isAllowed(client)) {
      socket.destroy();
      options.onDropped();
      return;
    }
    options.connections.add(socket, client);
    serve(socket, client, options);
  });
  await once(server.listen({ host: options.host, port: options.port }), "listening");
  // If accept fails because file descriptors are exhausted, only that connection is affected.
  server.on("error", options.onDropped);
  return {
    port: (server.address() as AddressInfo).port,
    async close() {
      options.connections.closeAll();
      await once(server.close(), "close");
    },
  };
}

function serve(socket: Socket, client: string, options: TcpListenerOptions): void {
  const { connections, onDropped, respond, runSliced, timers } = options;
  const startIdleTimer = (): TimerHandle => timers.after(TCP_IDLE_MS, () => socket.destroy());
  let idleTimer = startIdleTimer();
  /** The length of the message that is being received; null between messages. */
  let expectedBytes: number | null = null;
  let isResponding = false;

  /** Returns null if the next message is incomplete. */
  function nextMessage(): Buffer | null {
    expectedBytes ??= read(socket, LENGTH_BYTES)?.readUInt16BE() ?? null;
    if (expectedBytes === null) return null;
    const message = expectedBytes === 0 ? Buffer.alloc(0) : read(socket, expectedBytes);
    if (message !== null) expectedBytes = null;
    return message;
  }

  function send(response: Buffer): void {
    if (socket.destroyed) return;
    socket.write(frame(response));
    connections.markUsed(socket, client);
    idleTimer.cancel();
    idleTimer = startIdleTimer();
  }

  function* respondToAll(): Generator<void, void> {
    while (!socket.destroyed && !socket.writableNeedDrain) {
      const message = nextMessage();
      if (message === null) break;
      const response = respond(message, client);
      if (response === null) {
        // The client is not sending DNS queries.
        onDropped();
        socket.destroy();
        break;
      }
      if (response instanceof Promise) {
        void response.then((forwarded) => {
          send(forwarded);
          isResponding = false;
          resume();
        });
        return;
      }
      send(response);
      yield;
    }
    isResponding = false;
    if (socket.readableEnded) socket.end();
  }

  function resume(): void {
    if (isResponding) return;
    isResponding = true;
    runSliced(respondToAll()).catch((error: unknown) => socket.destroy(error as Error));
  }

  socket.on("readable", resume).on("drain", resume).on("end", resume);
  socket.once("close", () => idleTimer.cancel());
}

/**
 * Returns exactly `length` bytes, or null if they are not available. The length is checked because
 * `socket.read` may return fewer bytes after a half-close.
 */
function read(socket: Socket, length: number): Buffer | null {
  const bytes = socket.read(length) as Buffer | null;
  return bytes?.length === length ? bytes : null;
}
