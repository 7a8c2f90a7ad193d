/**
 * Terminates TLS on accepted connections: runs the handshake, checks the client's identity, and
 * hands the connection over (docs/spec/peer-protocol.md 11, docs/spec/reliability.md 8).
 *
 * A rejected connection is closed and logged once, with the reason. The handshake and the identity
 * check each have a timeout, and the slowest handshake is evicted when there are too many. Every
 * socket has an error handler for its whole lifetime.
 */

import type { Socket } from "node:net";
import type { SecureContextOptions, TLSSocket } from "node:tls";
import { messageOf, type TimerHandle } from "@kvorum/base";
import { hasReceivedEnd } from "@kvorum/base/node-internals";
import { type DirectSocket, isDirectSocket } from "@kvorum/http2";
import { authorizeClient, type Certificate, type Chain, formatIp } from "@kvorum/net";
import { peekProtocols } from "./client-hello.ts";
import {
  checkAddressByName,
  checkAllowedNames,
  checkRevocation,
  fitsAddress,
  IdentityRejected,
  plainAddress,
} from "./client-identity.ts";
import type { ConnectionStarts } from "./connection-starts.ts";
import { type FinishedHandshake, type HandshakeListener, Handshaker } from "./handshaker.ts";
import { HANDSHAKE_TIMEOUT_MS, IDENTITY_TIMEOUT_MS, MAX_PENDING_IDENTITIES } from "./limits.ts";
import { alertFor } from "./rejection.ts";
import type { ServerSide } from "./server-side.ts";

/** A connection whose TCP and TLS are on an I/O thread. */
type MovedSocket = DirectSocket & { authorized: boolean };

export type SecureSocket = TLSSocket | MovedSocket;

export interface MovedHandshake {
  readonly context: SecureContextOptions;
  readonly requestsCertificate: boolean;
  readonly listener: HandshakeListener<MovedSocket>;
}

export interface HandshakeThreads {
  /** Makes a queue of handshakes wait while the threads are busy with earlier ones. */
  throttle(starts: ConnectionStarts): void;
  /**
   * Moves a connection whose buffered input starts with a ClientHello, and starts the handshake.
   * Returns false if it must stay on this thread.
   */
  moveTls(raw: Socket, handshake: MovedHandshake): boolean;
}

export interface TerminatorOptions {
  readonly side: ServerSide;
  /** ALPN protocols in order of preference. Clients without ALPN are served too. */
  readonly protocols: readonly string[];
  /** Receives the connections that passed every check. */
  readonly onSecure: (socket: SecureSocket) => void;
  /** Take over the connections that negotiate HTTP/2. Every check still runs on this thread. */
  readonly threads?: HandshakeThreads | null;
}

/** The state of a connection until its handshake finishes. */
interface Handshake {
  readonly raw: Socket;
  readonly remoteAddress: string;
  readonly remotePort: number | undefined;
  /**
   * The handshake timer. It runs while the server waits for the client, but not while the handshake
   * is queued.
   */
  timer: TimerHandle;
  /** The reason why the server closed the connection, or null if it has not closed it. */
  reason: string | null;
}

export class TlsTerminator {
  readonly #options: TerminatorOptions;
  readonly #pending = new Map<Socket, Handshake>();
  readonly #identities = new Set<SecureSocket>();
  readonly #handshaker: Handshaker;
  #isClosed = false;

  constructor(options: TerminatorOptions) {
    this.#options = options;
    const { protocols, side, threads } = options;
    this.#handshaker = new Handshaker({ protocols, requestsCertificate: side.requiresCertificate });
    threads?.throttle(side.starts);
  }

  /**
   * Takes over a connected socket. If the caller has read any bytes, it must first put them back
   * into the socket's buffer.
   */
  accept(raw: Socket): void {
    const { side } = this.#options;
    raw.on("error", ignoreError);
    if (raw.destroyed) return;
    const remoteAddress = raw.remoteAddress ?? "";
    const { remotePort } = raw;
    const slowest = side.handshakes.slowestOver(remoteAddress || null, side.clock.monotonicMs());
    if (slowest !== null) slowest.destroy(new TooManyHandshakes());
    const handshake: Handshake = {
      raw,
      remoteAddress,
      remotePort,
      reason: null,
      timer: this.#limitTime(() => handshake),
    };
    raw.on("error", (error) => {
      if (error instanceof TooManyHandshakes) handshake.reason = error.message;
    });
    this.#pending.set(raw, handshake);
    side.handshakes.add(raw, raw.remoteAddress ?? null, side.clock.monotonicMs());
    // Node usually reports the cause after the close event, so wait one event-loop iteration. If no
    // cause has been reported by then, log EOF.
    raw.once("close", () => {
      side.timers.soon(() => {
        if (this.#finish(raw) !== null) this.#log(handshake, "", handshake.reason ?? "EOF", null);
      });
    });
    // Queue the handshake only after the ClientHello has arrived, so that the scheduler controls
    // when the expensive response is computed.
    if (raw.readableLength > 0) this.#queue(handshake);
    else raw.once("readable", () => this.#queue(handshake));
  }

  #queue(handshake: Handshake): void {
    const { side } = this.#options;
    const { raw } = handshake;
    if (raw.readableLength === 0) {
      // The client closed the connection without sending anything.
      raw.destroy();
      return;
    }
    // Time spent in the queue does not count toward the client's handshake timeout.
    side.handshakes.delete(raw);
    handshake.timer.cancel();
    const start = (): void => {
      side.handshakes.add(raw, raw.remoteAddress ?? null, side.clock.monotonicMs());
      handshake.timer = this.#limitTime(() => handshake);
      this.#begin(handshake);
    };
    // A client that has closed its side of the connection cannot finish the handshake.
    const hasLeft = (): boolean => raw.destroyed || hasReceivedEnd(raw);
    side.starts.run({ start, hasLeft, drop: () => raw.destroy() });
  }

  #limitTime(late: () => Handshake): TimerHandle {
    return this.#options.side.timers.after(HANDSHAKE_TIMEOUT_MS, () => {
      const handshake = late();
      handshake.reason = "context deadline exceeded";
      handshake.raw.destroy();
    });
  }

  #begin(handshake: Handshake): void {
    const { threads = null, protocols } = this.#options;
    if (threads === null) this.#run(handshake, null);
    else {
      peekProtocols(handshake.raw, (offered) => {
        const isHttp2 = protocols.find((protocol) => offered.includes(protocol)) === "h2";
        this.#run(handshake, isHttp2 ? threads : null);
      });
    }
  }

  #run(handshake: Handshake, threads: HandshakeThreads | null): void {
    const { side } = this.#options;
    const { raw } = handshake;
    let context: SecureContextOptions;
    try {
      context = side.context();
    } catch (error) {
      // The TLS files are unusable, perhaps because a certificate renewal is in progress. Only this
      // connection fails.
      handshake.reason = messageOf(error);
      raw.destroy();
      return;
    }
    const listener: HandshakeListener<SecureSocket> = {
      onFinish: (finished) => this.#secured(handshake, finished),
      onFailure: (reason, serverName) => {
        if (this.#finish(raw) === null) return;
        this.#log(handshake, serverName, handshake.reason ?? reason, null);
      },
    };
    const requestsCertificate = side.requiresCertificate;
    if (threads?.moveTls(raw, { context, requestsCertificate, listener }) !== true) {
      this.#handshaker.start(raw, context, listener);
    }
  }

  /** Closes the connections that have not been handed over. */
  close(): void {
    this.#isClosed = true;
    for (const { raw } of [...this.#pending.values()]) {
      this.#finish(raw);
      raw.destroy();
    }
    for (const socket of this.#identities) socket.destroy();
  }

  /** Removes and returns a pending handshake; null if it was already removed. */
  #finish(raw: Socket): Handshake | null {
    const handshake = this.#pending.get(raw);
    if (handshake === undefined) return null;
    this.#pending.delete(handshake.raw);
    this.#options.side.handshakes.delete(handshake.raw);
    handshake.timer.cancel();
    return handshake;
  }

  #secured(handshake: Handshake, finished: FinishedHandshake<SecureSocket>): void {
    const { side, onSecure } = this.#options;
    const { socket, serverName } = finished;
    if (handshake.raw.destroyed || this.#finish(handshake.raw) === null) {
      // The handshake has timed out or was evicted.
      socket.destroy();
      return;
    }
    if (!isDirectSocket(socket)) this.#watchForRejection(socket, serverName, handshake);
    if (!side.requiresCertificate) {
      finished.proceed();
      onSecure(socket);
      return;
    }
    let chain: Chain | null = null;
    const reject = (error: unknown): void => {
      handshake.reason = messageOf(error);
      this.#log(handshake, serverName, handshake.reason, chain?.[0] ?? null);
      socket.destroy();
    };
    let hasPassed: boolean;
    try {
      chain = side.verifyClient(finished.peer);
      checkAllowedNames(chain[0], side.identity);
      side.checkExtensionRules(chain[0]);
      authorizeClient(socket, chain[0].commonName);
      hasPassed = this.#passesWithoutWaiting(chain, handshake);
    } catch (error) {
      finished.sendAlert(alertFor(error, finished.version));
      reject(error);
      return;
    }
    finished.proceed();
    if (hasPassed) {
      side.connections.add(socket, chain, "client");
      onSecure(socket);
      return;
    }
    const verified = chain;
    this.#checkLater(verified, socket, handshake).then(() => {
      if (socket.destroyed) return;
      side.connections.add(socket, verified, "client");
      // The files may have changed during the wait.
      side.connections.verifyAgainSoon();
      onSecure(socket);
    }, reject);
  }

  /**
   * Logs a message if a peer appears to have rejected this member's certificate. Such a peer may
   * disconnect without an alert after the handshake has finished on this side. A peer that accepts
   * the certificate always sends a request.
   */
  #watchForRejection(socket: TLSSocket, serverName: string, handshake: Handshake): void {
    // Members do not use ALPN.
    if (this.#options.side.name !== "peer" || socket.alpnProtocol !== false) return;
    socket.once("close", () => {
      // `bytesRead` is accurate even though Node's HTTP server bypasses the stream.
      if (socket.bytesRead > 0 || handshake.reason !== null || this.#isClosed) return;
      this.#log(handshake, serverName, SILENT_DISCONNECT, null);
    });
  }

  /**
   * Checks the address and the CRL synchronously. Returns false if a name lookup or a CRL reload is
   * needed first.
   * @throws IdentityRejected, TlsInputError
   */
  #passesWithoutWaiting(chain: Chain, handshake: Handshake): boolean {
    const { identity } = this.#options.side;
    if (!this.#fitsWithoutLookup(chain[0], handshake)) return false;
    if (identity.revoked === null) return true;
    const revoked = identity.revoked.serials();
    if (revoked instanceof Promise) return false;
    checkRevocation(chain, revoked);
    return true;
  }

  /**
   * @throws IdentityRejected if the certificate does not match the address, regardless of any lookup
   */
  #fitsWithoutLookup(leaf: Certificate, { remoteAddress }: Handshake): boolean {
    return (
      this.#options.side.identity.skipsAddress ||
      remoteAddress === "" ||
      fitsAddress(leaf, plainAddress(remoteAddress)) === true
    );
  }

  /** Checks the remote address against the certificate's DNS names, then checks the CRL. */
  async #checkSlowly(chain: Chain, handshake: Handshake, signal: AbortSignal): Promise<void> {
    const { identity, resolver } = this.#options.side;
    if (!this.#fitsWithoutLookup(chain[0], handshake)) {
      await checkAddressByName(chain[0], plainAddress(handshake.remoteAddress), resolver, signal);
    }
    if (identity.revoked !== null) checkRevocation(chain, await identity.revoked.serials());
    // A rule may have changed during the wait.
    this.#options.side.checkExtensionRules(chain[0]);
  }

  async #checkLater(chain: Chain, socket: SecureSocket, handshake: Handshake): Promise<void> {
    const { timers } = this.#options.side;
    if (this.#identities.size >= MAX_PENDING_IDENTITIES) {
      throw new IdentityRejected("too many pending client certificate checks");
    }
    this.#identities.add(socket);
    let timer: TimerHandle | null = null;
    const late = new Promise<never>((_resolve, reject) => {
      timer = timers.after(IDENTITY_TIMEOUT_MS, () =>
        reject(new IdentityRejected("context deadline exceeded")),
      );
    });
    const over = new AbortController();
    try {
      await Promise.race([this.#checkSlowly(chain, handshake, over.signal), late]);
    } finally {
      (timer as TimerHandle | null)?.cancel();
      over.abort();
      this.#identities.delete(socket);
    }
  }

  #log(
    { raw, remoteAddress, remotePort }: Handshake,
    serverName: string,
    reason: string,
    client: Certificate | null,
  ): void {
    const { side } = this.#options;
    // A peer that stops or times out may disconnect before it has seen this member's certificate.
    const hasSeenUs = raw.bytesWritten > 0;
    const error =
      reason === "EOF" && side.name === "peer" && hasSeenUs ? SILENT_DISCONNECT : reason;
    const host = remoteAddress.includes(":") ? `[${remoteAddress}]` : remoteAddress;
    // TCP health checks end with a plain EOF.
    const level = error === "EOF" ? "debug" : "warn";
    side.logger[level](`rejected connection on ${side.name} endpoint`, {
      "remote-addr": remotePort === undefined ? host : `${host}:${remotePort}`,
      "server-name": serverName,
      ...(client === null
        ? {}
        : {
            "ip-addresses": client.extensions.alternativeNames.ipAddresses.map(formatIp),
            "dns-names": client.extensions.alternativeNames.dnsNames,
            "common-name": client.commonName,
          }),
      error,
    });
  }
}

/** The reason for evicting a slow handshake. */
class TooManyHandshakes extends Error {
  constructor() {
    super("too many unfinished handshakes");
  }
}

const SILENT_DISCONNECT =
  "EOF during handshake: the peer stopped or may not trust this member's certificate";

function ignoreError(): void {
  // Errors are handled by the close event that follows.
}
