/**
 * A TCP or Unix socket listener that multiplexes protocols on one port. It accepts plaintext, TLS
 * or both, and serves HTTP/2 (gRPC) and HTTP/1.x (gateway, health, metrics). The protocol is
 * detected from the connection's first bytes, or from ALPN if a TLS client uses it. Connections
 * that use any other protocol are dropped without a response. docs/spec/http.md 1;
 * docs/spec/peer-protocol.md 11.
 *
 * Every socket gets an error handler when it is accepted. A connection is closed if its protocol
 * cannot be detected within the sniff timeout. Connections that arrive before the member is ready
 * are held unread (`held-connections.ts`), except for the probes of a long startup.
 */

import type { Server as HttpServer } from "node:http";
import net from "node:net";
import type { Duplex } from "node:stream";
import { type Clock, Scheduler, type Timers } from "@kvorum/base";
import { setReadableHighWaterMark } from "@kvorum/base/node-internals";
import {
  type Http2Server,
  isDirectSocket,
  sniffProtocol,
  systemClock,
  unreferencedTimers,
} from "@kvorum/http2";
import { listening, listenTcp, type TcpAddress } from "@kvorum/net";
import { bindSharedPort } from "../process/c-library.ts";
import { ConnectionStarts } from "../tls/connection-starts.ts";
import type { ServerSide } from "../tls/server-side.ts";
import { type SecureSocket, TlsTerminator } from "../tls/terminator.ts";
import { AbandonedConnections } from "./abandoned-connections.ts";
import { drainBacklog } from "./backlog.ts";
import { HeldConnections } from "./held-connections.ts";
import { removeStaleSocket } from "./stale-socket.ts";
import { peek, respondToProbe } from "./startup-probes.ts";
import type { IoThreads } from "./threads/io-threads.ts";

/** The readable high-water mark of an HTTP/1.1 connection. */
export const READ_BUFFER_BYTES = 64 << 10;

/** Timeout for detecting a connection's protocol, in milliseconds. */
const SNIFF_TIMEOUT_MS = 10_000;

/**
 * Idle time before TCP keepalive probes start, in milliseconds, as in etcd. Without probes, the
 * server would keep the watchers of a client that disappeared without closing its connection.
 */
const KEEP_ALIVE_MS = 30_000;

const SOCKET_OPTIONS = {
  noDelay: true,
  highWaterMark: 1 << 18,
  keepAlive: true,
  keepAliveInitialDelay: KEEP_ALIVE_MS,
};

/** The length of the kernel's queue of connections that have not been accepted. */
const BACKLOG = 4096;

/** The minimum time charged to the scheduler's budget for a connection's first request. */
const MIN_FIRST_REQUEST_COST_MS = 0.25;

/**
 * First requests are started in batches of this size. The requests of open connections are not
 * time-sliced, so smaller batches would put new connections at a disadvantage on a busy member.
 */
const FIRST_REQUESTS_BATCH = 64;

/** The first byte of every TLS connection: a handshake record. */
const TLS_HANDSHAKE_RECORD = 0x16;

export interface ListenAddress {
  /** The URL as configured, for logging. */
  readonly url: string;
  readonly host: string;
  readonly port: number;
  /** The path of a Unix socket. If set, it is used instead of the host and port. */
  readonly path: string | null;
  /** Whether `0.0.0.0` excludes IPv6, because another listener binds an IPv6 address on the port. */
  readonly isIpv4Only?: boolean;
  /** Whether `::` excludes IPv4, because another listener binds `0.0.0.0` on the port. */
  readonly isIpv6Only?: boolean;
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
  /** Take over the TCP and TLS of HTTP/2 connections. */
  readonly threads?: IoThreads | null;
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
  readonly #threads: IoThreads | null;
  #servers: ProtocolServers | null = null;
  #terminator: TlsTerminator | null = null;
  /**
   * Schedules the first request of each connection, because clients that connect at the same time
   * also send their first requests at the same time.
   */
  readonly #firstRequests: ConnectionStarts;
  readonly #maxConnections: number;
  #connectionsCount = 0;
  /** The listening sockets. */
  #bound: readonly net.Server[] = [];
  readonly #undecided = new Set<Duplex>();
  /** Connections accepted before the member was ready. */
  readonly #held: HeldConnections;
  /** Set by `serveProbes`. */
  #probes: { readonly terminator: TlsTerminator | null } | null = null;
  #probeDetails = "";
  /** For each held connection that is checked for a probe, the function that starts serving it. */
  readonly #peeked = new WeakMap<Duplex, () => void>();

  constructor(options: ClientListenerOptions) {
    this.address = options.address;
    this.#tls = options.tls ?? null;
    this.#servesPlain = options.servesPlain ?? this.#tls === null;
    this.#timers = options.timers ?? unreferencedTimers;
    const loop = { clock: options.clock ?? systemClock, timers: this.#timers };
    this.#firstRequests = new ConnectionStarts(loop, {
      minCostMs: MIN_FIRST_REQUEST_COST_MS,
      batchSize: FIRST_REQUESTS_BATCH,
      keepsOrder: true,
    });
    this.#threads = options.threads ?? null;
    this.#isPortShared = options.isPortShared ?? false;
    this.#held =
      options.held ??
      new HeldConnections({ maxCount: options.maxConnections, scheduler: Scheduler.of(loop) });
    this.#maxConnections = options.maxConnections;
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
    const { host, port, path, isIpv4Only = false, isIpv6Only = false } = this.address;
    const bind = (address: TcpAddress): Promise<net.Server> =>
      this.#bind(this.#isPortShared ? { fd: bindSharedPort(address) } : address);
    if (path !== null) {
      await removeStaleSocket(path);
      this.#bound = [await this.#bind({ path })];
    } else if (isIpv6Only) this.#bound = [await bind({ host, port, ipv6Only: true })];
    else if (isIpv4Only) this.#bound = [await bind({ host, port })];
    else this.#bound = await listenTcp({ host, port }, bind);
  }

  #bind(address: TcpAddress | { path: string } | { fd: number }): Promise<net.Server> {
    const server = net.createServer(SOCKET_OPTIONS, (socket) => this.#accept(socket));
    drainBacklog(server, SOCKET_OPTIONS);
    // For a descriptor, Node.js reads the backlog only from the second argument.
    return listening(server.listen(address, BACKLOG));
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
        threads: this.#threads,
      });
    }
    const abandoned = new AbandonedConnections(this.#timers);
    this.#held.release(this, (socket) => {
      const forget = (): void => void this.#undecided.delete(socket);
      this.#undecided.add(socket.once("close", forget));
      abandoned.check(socket, () => {
        forget();
        socket.off("close", forget);
        const resume = this.#peeked.get(socket);
        if (resume === undefined) this.#take(socket as net.Socket);
        else resume();
      });
    });
  }

  /**
   * Responds to HTTP/1.1 health probes until `serve` is called. Other connections remain held.
   * @param details - further lines for the response to `/readyz`.
   */
  serveProbes(details = ""): void {
    this.#probeDetails = details;
    if (this.#probes !== null) return;
    const terminator =
      this.#tls &&
      new TlsTerminator({
        side: this.#tls,
        // A client that offers both protocols is not a gRPC client, and may be a probe.
        protocols: ["http/1.1", "h2"],
        onSecure: (socket) => {
          if (this.#servers !== null) this.#takeSecure(socket);
          else if (isDirectSocket(socket)) this.#holdHttp2(socket);
          else this.#holdUnlessProbe(socket, true);
        },
        threads: this.#threads,
      });
    this.#probes = { terminator };
    for (const socket of this.#held.of(this)) this.#holdUnlessProbe(socket as net.Socket, false);
  }

  #holdHttp2(socket: SecureSocket): void {
    this.#held.add(this, socket);
    // Fill the socket's buffer, which reveals whether the client leaves.
    socket.read(0);
    const start = (): void => this.#takeSecure(socket);
    this.#peeked.set(socket, () => this.#firstRequests.run({ start }));
  }

  #holdUnlessProbe(socket: net.Socket, isDecrypted: boolean): void {
    const terminator = isDecrypted ? null : this.#probes!.terminator;
    const decrypt = (): void => {
      this.#held.delete(socket);
      terminator!.accept(socket);
    };
    if (terminator !== null && !this.#servesPlain) {
      decrypt();
      return;
    }
    this.#held.add(this, socket);
    const stopPeeking = peek(socket, (chunk) => {
      if (terminator !== null && chunk[0] === TLS_HANDSHAKE_RECORD) decrypt();
      else if (respondToProbe(socket, chunk, this.#probeDetails)) this.#held.delete(socket);
    });
    this.#peeked.set(socket, () => {
      stopPeeking();
      this.#sniff(socket, isDecrypted ? null : this.#terminator);
      socket.resume();
    });
  }

  /** The bound port. Useful if the OS chose it. */
  get port(): number {
    const address = this.#bound[0]?.address() ?? null;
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
    this.#probes?.terminator?.close();
    // Node's close callback would wait for the connections, which the protocol servers own.
    for (const server of this.#bound) server.close();
    return Promise.resolve();
  }

  #accept(socket: net.Socket): void {
    socket.on("error", ignoreError);
    if (this.#connectionsCount >= this.#maxConnections) {
      socket.destroy();
      return;
    }
    this.#connectionsCount++;
    socket.once("close", () => this.#connectionsCount--);
    if (this.#servers !== null) this.#take(socket);
    else if (this.#probes !== null) this.#holdUnlessProbe(socket, false);
    else this.#held.add(this, socket);
  }

  #take(socket: net.Socket): void {
    const { http2, http } = this.#servers!;
    const terminator = this.#terminator;
    if (!this.#servesPlain && terminator !== null) terminator.accept(socket);
    else if (terminator === null && http === null && http2 !== null) this.#takeHttp2(socket);
    else this.#sniff(socket, terminator);
  }

  #takeHttp2(socket: net.Socket): void {
    // An established TLS session cannot move to another thread.
    const moved = "encrypted" in socket ? null : this.#threads?.movePlain(socket);
    this.#servers!.http2!.accept(moved ?? socket, null);
  }

  /** Dispatches a connection after its TLS handshake. */
  #takeSecure(socket: SecureSocket): void {
    const { http, http2 } = this.#servers!;
    if (isDirectSocket(socket)) {
      http2!.accept(socket, null);
    } else if (http2 !== null && (http === null || socket.alpnProtocol === "h2")) {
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
      // Hundreds of uploads may be paused, here or by the memory budget.
      if (protocol === "http1") setReadableHighWaterMark(socket, READ_BUFFER_BYTES);
      timer.cancel();
      socket.off("data", onData);
      socket.pause();
      // Put the bytes back immediately. A socket with an empty read buffer ends as soon as the
      // client half-closes, even if nothing is reading from the socket.
      socket.unshift(seen);
      const start = (): void => {
        done();
        if (socket.destroyed) return;
        if (protocol === "http2" && http2 !== null) {
          this.#takeHttp2(socket);
        } else if (protocol === "http1" && http !== null) {
          http.emit("connection", socket);
          socket.resume();
        } else {
          socket.destroy();
        }
      };
      this.#firstRequests.run({ start });
    };
    socket.on("data", onData);
    socket.on("close", done);
  }
}

function ignoreError(): void {
  // The error is handled by the close event that follows.
}
