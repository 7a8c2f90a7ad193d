/**
 * Implements --io-threads: moves the TCP and TLS of HTTP/2 connections to worker threads
 * (docs/decisions/0013-io-threads.md).
 *
 * A connection moves once its first bytes show that it uses HTTP/2, so HTTP/1.1 never leaves the main
 * thread. The accepted socket stays there without a descriptor, and represents the connection in the
 * limits and timeouts of the listener.
 */

import type { Socket } from "node:net";
import { messageOf } from "@kvorum/base";
import {
  closeDescriptor,
  hasReceivedEnd,
  transportDescriptorOf,
} from "@kvorum/base/node-internals";
import { descriptorDuplicator } from "../../process/c-library.ts";
import type { ConnectionStarts } from "../../tls/connection-starts.ts";
import type { HandshakeThreads, MovedHandshake } from "../../tls/terminator.ts";
import { ThreadHost, type TlsHandover } from "./thread-host.ts";
import type { ThreadSocket } from "./thread-socket.ts";

/**
 * The handshakes that may wait for each thread. The others stay in the main thread's queue, which
 * drops abandoned ones, so a storm of handshakes delays open connections as little as without threads.
 */
export const MAX_HELLOS_PER_THREAD = 4;

export class IoThreads implements HandshakeThreads {
  /** Resolves if a thread dies, which must stop the member. */
  readonly failure: Promise<Error>;
  hosts: readonly ThreadHost[] = [];
  readonly #count: number;
  readonly #fail: (error: Error) => void;
  /** Node.js can transfer only unread sockets, and child processes would inherit its duplicates. */
  readonly #duplicate = descriptorDuplicator();
  readonly #throttled = new Set<ConnectionStarts>();
  #hellosCount = 0;
  #isStopped = false;

  /** @throws SystemCallError without Linux and koffi. */
  constructor(count: number) {
    const { promise, resolve } = Promise.withResolvers<Error>();
    this.failure = promise;
    this.#fail = resolve;
    this.#count = count;
  }

  start(): void {
    const options = {
      onHelloHandled: (): void => {
        this.#hellosCount--;
        this.#resumeStarts();
      },
      onDeath: (cause: unknown): void => {
        this.#isStopped = true;
        this.#resumeStarts();
        this.#fail(new Error(`an I/O thread exited: ${messageOf(cause)}`, { cause }));
      },
    };
    this.hosts = Array.from({ length: this.#count }, () => new ThreadHost(options));
  }

  throttle(starts: ConnectionStarts): void {
    this.#throttled.add(starts);
    const maxCount = MAX_HELLOS_PER_THREAD * this.#count;
    starts.isBlocked = () => this.#hellosCount >= maxCount && !this.#isStopped;
  }

  #resumeStarts(): void {
    for (const starts of this.#throttled) starts.resume();
  }

  /**
   * Moves a plaintext connection, with its buffered input. Returns null if it must stay on this
   * thread.
   */
  movePlain(raw: Socket): ThreadSocket | null {
    const socket = this.#move(raw, () => null);
    if (socket !== null && raw.readableLength > 0) socket.push(takeBuffered(raw));
    return socket;
  }

  moveTls(raw: Socket, tls: MovedHandshake): boolean {
    if (this.#move(raw, () => ({ ...tls, hello: takeBuffered(raw) })) === null) return false;
    this.#hellosCount++;
    return true;
  }

  #move(raw: Socket, tls: () => TlsHandover | null): ThreadSocket | null {
    if (this.#isStopped || raw.destroyed || hasReceivedEnd(raw)) return null;
    const descriptor = this.#duplicate(transportDescriptorOf(raw));
    if (descriptor < 0) return null;
    const host = this.hosts.reduce((a, b) => (b.connectionsCount < a.connectionsCount ? b : a));
    const socket = host.open(raw, descriptor, tls());
    closeDescriptor(raw);
    return socket;
  }

  /** Closes the remaining connections and stops the threads. */
  async close(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.hosts.map((host) => host.close()));
  }
}

function takeBuffered(raw: Socket): Buffer {
  return raw.pause().read(raw.readableLength) as Buffer;
}
