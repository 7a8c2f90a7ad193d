/**
 * A TCP or Unix socket listener that multiplexes protocols on one port. It accepts plaintext, TLS
 * or both, and serves HTTP/2 (gRPC) and HTTP/1.x (gateway, health, metrics). The protocol is
 * detected from the connection's first bytes, or from ALPN if a TLS client uses it. Connections
 * that use any other protocol are dropped without a response. docs/spec/http.md 1;
 * docs/spec/peer-protocol.md 11.
 *
 * Every socket gets an error handler when it is accepted. A connection is closed if its protocol
 * cannot be detected within the sniff timeout. Connections that arrive before the member is ready
 * are held unread (`held-connections.ts`).
 */

import type { Server as HttpServer } from "node:http";
import net from "node:net";
import type { TLSSocket } from "node:tls";
import { type Clock, Scheduler, type Timers } from "@kvorum/base";
import { type Http2Server, sniffProtocol, systemClock, systemTimers } from "@kvorum/http2";
import { bindSharedPort } from "../process/c-library.ts";
import { ConnectionStarts } from "../tls/connection-starts.ts";
import type { ServerSide } from "../tls/server-side.ts";
import { TlsTerminator } from "../tls/terminator.ts";
import { HeldConnections } from "./held-connections.ts";
import { removeStaleSocket } from "./stale-socket.ts";

/** Timeout for detecting a connection's protocol, in milliseconds. */
const SNIFF_TIMEOUT_MS = 10_000;

/**
 * Idle time before TCP keepalive probes start, in milliseconds, as in etcd. Without probes, the
 * server would keep the watchers of a client that disappeared without closing its connection.
 */
const KEEP_ALIVE_MS = 30_000;

/** The minimum time charged to the scheduler's budget for a connection's first request. */
const MIN_FIRST_REQUEST_COST_MS = 0.25;

/** The first byte of every TLS connection: a handshake record. */
const TLS_HANDSHAKE_RECORD = 0x16;

export interface ListenAddress {
  /** The URL as configured, for logging. */
  readonly url: string;
  readonly host: string;
  readonly port: number;
  /** The path of a Unix socket. If set, it is used instead of the host and port. */
  readonly path: string | null;
}

export interface ClientListenerOptions {
  readonly address: ListenAddress;
  /**
   * Maximum number of connections. Additional connections are closed as soon as they are accepted.
   */
  readonly maxConnections: number;
  /** The TLS configuration. If null (the default), TLS is disabled. */
  readonly tls?: ServerSide | null;
  /** Whether to serve plaintext connections. Defaults to true only if `tls` is not set. */
  readonly servesPlain?: boolean;
  /** Whether other processes of the same user may also listen on the port. */
  readonly isPortShared?: boolean;
  /** A queue, shared with other listeners, for connections that arrive before `serve`. */
  readonly held?: HeldConnections;
  /** Defaults to the system timers. */
  readonly timers?: Timers;
  readonly clock?: Clock;
}

/** The servers that take over a connection once its protocol is known. */
export interface ProtocolServers {
  /** Null on a listener that serves HTTP only. */
  readonly http2: Pick<Http2Server, "accept"> | null;
  /** Null on a listener that serves gRPC only. */
  readonly http: HttpServer | null;
}

export class ClientListener {
  readonly address: ListenAddress;
  readonly #tls: ServerSide | null;
  readonly #servesPlain: boolean;
  readonly #timers: Timers;
  readonly #isPortShared: boolean;
  #servers: ProtocolServers | null = null;
  #terminator: TlsTerminator | null = null;
  /**
   * Schedules the first request of each connection, because clients that connect at the same time
   * also send their first requests at the same time.
   */
  readonly #firstRequests: ConnectionStarts;
  readonly #server: net.Server;
  readonly #undecided = new Set<net.Socket>();
  /** Connections accepted before the member was ready. */
  readonly #held: HeldConnections;

  constructor(options: ClientListenerOptions) {
    this.address = options.address;
    this.#tls = options.tls ?? null;
    this.#servesPlain = options.servesPlain ?? this.#tls === null;
    this.#timers = options.timers ?? systemTimers;
    const loop = { clock: options.clock ?? systemClock, timers: this.#timers };
    this.#firstRequests = new ConnectionStarts(loop, MIN_FIRST_REQUEST_COST_MS);
    this.#isPortShared = options.isPortShared ?? false;
    this.#held =
      options.held ??
      new HeldConnections({ maxCount: options.maxConnections, scheduler: Scheduler.of(loop) });
    const socketOptions = {
      noDelay: true,
      highWaterMark: 1 << 18,
      keepAlive: true,
      keepAliveInitialDelay: KEEP_ALIVE_MS,
    };
    this.#server = net.createServer(socketOptions, (socket) => this.#accept(socket));
    this.#server.maxConnections = options.maxConnections;
  }

  /** Whether TLS connections are served. */
  get isSecure(): boolean {
    return this.#tls !== null;
  }

  /** Whether plaintext connections are served. */
  get isPlain(): boolean {
    return this.#servesPlain;
  }

  /**
   * Resolves when the port is bound.
   * @throws the system error, such as EADDRINUSE.
   */
  async listen(): Promise<void> {
    const { host, port, path } = this.address;
    if (path !== null) await removeStaleSocket(path);
    await new Promise<void>((resolve, reject) => {
      this.#server.once("error", reject);
      this.#server.once("listening", () => {
        this.#server.off("error", reject);
        this.#server.on("error", () => {
          // A failed accept (out of file descriptors) affects only that connection.
        });
        resolve();
      });
      const backlog = 4096;
      if (path !== null) this.#server.listen({ path });
      else if (this.#isPortShared)
        this.#server.listen({ fd: bindSharedPort({ host, port }), backlog });
      else this.#server.listen({ host, port, backlog });
    });
  }

  /**
   * Starts serving. Connections held since `listen` are released over several event-loop
   * iterations.
   */
  serve(servers: ProtocolServers): void {
    this.#servers = servers;
    if (this.#tls !== null) {
      this.#terminator = new TlsTerminator({
        side: this.#tls,
        protocols: [
          ...(servers.http2 === null ? [] : ["h2"]),
          ...(servers.http === null ? [] : ["http/1.1"]),
        ],
        onSecure: (socket) => this.#takeSecure(socket),
      });
    }
    this.#held.release(this, (socket) => this.#take(socket));
  }

  /** The bound port. Useful if the OS chose it. */
  get port(): number {
    const address = this.#server.address();
    return address !== null && typeof address === "object" ? address.port : 0;
  }

  /**
   * Stops accepting connections. Connections that were already passed to a protocol server stay
   * open.
   */
  close(): Promise<void> {
    for (const socket of this.#undecided) socket.destroy();
    this.#held.drop(this);
    this.#terminator?.close();
    return new Promise((resolve) => {
      this.#server.close(() => resolve());
      // Resolve now. Node's close callback would wait for all connections to close, but the
      // protocol servers own those connections.
      resolve();
    });
  }

  #accept(socket: net.Socket): void {
    socket.on("error", ignoreError);
    if (this.#servers === null) this.#held.add(this, socket);
    else this.#take(socket);
  }

  #take(socket: net.Socket): void {
    const { http2, http } = this.#servers!;
    const terminator = this.#terminator;
    if (!this.#servesPlain && terminator !== null) terminator.accept(socket);
    else if (terminator === null && http === null && http2 !== null) http2.accept(socket, null);
    else this.#sniff(socket, terminator);
  }

  /** Dispatches a connection after its TLS handshake. */
  #takeSecure(socket: TLSSocket): void {
    const { http, http2 } = this.#servers!;
    if (http2 !== null && (http === null || socket.alpnProtocol === "h2")) {
      http2.accept(socket, null);
    } else if (http !== null && (http2 === null || socket.alpnProtocol === "http/1.1")) {
      http.emit("connection", socket);
    } else {
      this.#sniff(socket, null);
    }
  }

  /**
   * @param terminator - handles the TLS handshake if the client starts one, or null if TLS is not
   *   allowed
   */
  #sniff(socket: net.Socket, terminator: TlsTerminator | null): void {
    const { http, http2 } = this.#servers!;
    this.#undecided.add(socket);
    let seen: Buffer | null = null;
    const timer = this.#timers.after(SNIFF_TIMEOUT_MS, () => socket.destroy());
    const done = (): void => {
      timer.cancel();
      this.#undecided.delete(socket);
      socket.off("data", onData);
      socket.off("close", done);
    };
    const onData = (chunk: Buffer): void => {
      seen = seen === null ? chunk : Buffer.concat([seen, chunk]);
      if (terminator !== null && seen[0] === TLS_HANDSHAKE_RECORD) {
        done();
        socket.pause();
        socket.unshift(seen);
        terminator.accept(socket);
        return;
      }
      const protocol = sniffProtocol(seen);
      if (protocol === "more") return;
      timer.cancel();
      socket.off("data", onData);
      socket.pause();
      // Put the bytes back immediately. A socket with an empty read buffer ends as soon as the
      // client half-closes, even if nothing is reading from the socket.
      socket.unshift(seen);
      this.#firstRequests.run(() => {
        done();
        if (socket.destroyed) return;
        if (protocol === "http2" && http2 !== null) {
          http2.accept(socket, null);
        } else if (protocol === "http1" && http !== null) {
          http.emit("connection", socket);
          socket.resume();
        } else {
          socket.destroy();
        }
      });
    };
    socket.on("data", onData);
    socket.on("close", done);
  }
}

function ignoreError(): void {
  // The error is handled by the close event that follows.
}
