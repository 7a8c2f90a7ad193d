/**
 * A model of a server under load, on fake time. Its connections use the scheduler as the HTTP/2
 * server's do, and each request is read and then applied.
 */

import { Scheduler } from "../scheduler.ts";
import { ManualLoop } from "./manual-loop.ts";

const READ_MS = 0.05;
const APPLY_MS = 0.05;
const READ_AHEAD_MS = 0.02;
const POLL_MS = 0.1;
const REQUESTS_PER_STEP = 16;
const DURATION_MS = 3000;

export interface ReadLoad {
  readonly connections: number;
  /** The callers on each connection. Each sends a request as soon as its previous one is finished. */
  readonly callers: number;
  /** After this time, a caller cancels a request that the server has not started, and retries. */
  readonly timeoutMs?: number;
  /** The time that TLS handshakes take in each iteration, outside the scheduler. */
  readonly handshakesMs?: number;
}

interface Request {
  readonly connection: Connection;
  readonly sentMs: number;
}

class Connection {
  /** The requests that the server has not read. */
  readonly socket: Request[] = [];
  backlog: Request[] = [];
  isPaused = false;
  servedCount = 0;
  slowestMs = 0;
}

class LoadedServer {
  readonly loop = new ManualLoop();
  readonly accepted: Request[] = [];
  readonly #scheduler = new Scheduler(this.loop);
  readonly #timeoutMs: number;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  connect(callers: number): Connection {
    const connection = new Connection();
    for (let i = 0; i < callers; i++) this.#send(connection);
    return connection;
  }

  poll(connection: Connection): void {
    if (connection.isPaused) return;
    if (connection.backlog.length > 0) this.#readAhead(connection);
    else if (connection.socket.length > 0) {
      connection.backlog = connection.socket.splice(0);
      this.#read(connection, this.#scheduler.hasReadBudget ? REQUESTS_PER_STEP : 1);
    }
  }

  #send(connection: Connection): void {
    connection.socket.push({ connection, sentMs: this.loop.nowMs });
  }

  /** Reads the resets and the new requests. Each request is a separate chunk. */
  #readAhead(connection: Connection): void {
    const { backlog, socket } = connection;
    while (backlog.length > 0 && this.loop.nowMs - backlog[0]!.sentMs > this.#timeoutMs) {
      backlog.shift();
      this.#send(connection);
    }
    while (socket.length > 0 && !connection.isPaused) {
      backlog.push(socket.shift()!);
      this.loop.nowMs += READ_AHEAD_MS;
      this.#scheduler.chargeReadAhead(READ_AHEAD_MS);
      connection.isPaused = !this.#scheduler.mayReadAhead;
    }
  }

  #read(connection: Connection, count: number): void {
    const requests = connection.backlog.splice(0, count);
    connection.isPaused = false;
    this.accepted.push(...requests);
    this.loop.nowMs += requests.length * READ_MS;
    this.#scheduler.chargeRead(requests.length * READ_MS);
    this.#scheduler.post("apply", this.#apply);
    if (connection.backlog.length > 0)
      this.#scheduler.readLater(() => this.#read(connection, REQUESTS_PER_STEP));
  }

  readonly #apply = (): boolean => {
    const { connection, sentMs } = this.accepted.shift()!;
    this.loop.nowMs += APPLY_MS;
    const latencyMs = this.loop.nowMs - sentMs;
    if (latencyMs <= this.#timeoutMs) connection.servedCount++;
    connection.slowestMs = Math.max(connection.slowestMs, latencyMs);
    this.#send(connection);
    return this.accepted.length > 0;
  };
}

/** Runs the load alongside one more connection, which sends one small request at a time. */
export function runReadLoad(load: ReadLoad) {
  const server = new LoadedServer(load.timeoutMs ?? Number.POSITIVE_INFINITY);
  const { loop } = server;
  const pool = Array.from({ length: load.connections }, () => server.connect(load.callers));
  const small = server.connect(1);
  let longestIterationMs = 0;
  while (loop.nowMs < DURATION_MS) {
    const startMs = loop.nowMs;
    loop.nowMs += POLL_MS + (load.handshakesMs ?? 0);
    for (const connection of [...pool, small]) server.poll(connection);
    loop.iterate();
    longestIterationMs = Math.max(longestIterationMs, loop.nowMs - startMs);
  }
  const served = pool.map(({ servedCount }) => servedCount);
  return {
    /** The responses that were in time. The server's capacity is 10,000 per second. */
    servedPerSecond: (1000 * served.reduce((sum, count) => sum + count)) / loop.nowMs,
    /** The responses of the connection that received the fewest. */
    leastServed: Math.min(...served),
    longestIterationMs,
    smallRequestMs: small.servedCount > 0 ? small.slowestMs : Number.POSITIVE_INFINITY,
  };
}
