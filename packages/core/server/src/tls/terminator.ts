/**
 * Terminates TLS on accepted connections: runs the handshake, checks the client's identity, and
 * hands the connection over (docs/spec/peer-protocol.md 11, docs/spec/reliability.md 8).
 *
 * A rejected connection is closed and logged once, with the reason. The handshake and the identity
 * check each have a timeout, and the slowest handshake is evicted when there are too many. Every
 * socket has an error handler for its whole lifetime.
 */

import type { Socket } from "node:net";
import { createServer, type SecureContextOptions, type Server, type TLSSocket } from "node:tls";
import { messageOf, type TimerHandle } from "@kvorum/base";
import { hasReceivedEnd, rawSocketOf } from "@kvorum/base/node-internals";
import {
  authorizeClient,
  type Certificate,
  type Chain,
  fatalAlertRecord,
  formatIp,
  serverTrafficSecret,
} from "@kvorum/net";
import {
  checkAddressByName,
  checkAllowedNames,
  checkRevocation,
  fitsAddress,
  IdentityRejected,
  plainAddress,
} from "./client-identity.ts";
import { HANDSHAKE_TIMEOUT_MS, IDENTITY_TIMEOUT_MS, MAX_PENDING_IDENTITIES } from "./limits.ts";
import { alertFor, handshakeErrorText } from "./rejection.ts";
import type { ServerSide } from "./server-side.ts";

export interface TerminatorOptions {
  readonly side: ServerSide;
  /** ALPN protocols in order of preference. Clients without ALPN are served too. */
  readonly protocols: readonly string[];
  /** Receives the connections that passed every check. */
  readonly onSecure: (socket: TLSSocket) => void;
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
  /** The TLS 1.3 traffic secret, used to encrypt an alert. Null before the key exchange. */
  trafficSecret: Buffer | null;
}

export class TlsTerminator {
  readonly #options: TerminatorOptions;
  readonly #pending = new Map<Socket, Handshake>();
  readonly #identities = new Set<TLSSocket>();
  #server: Server | null = null;
  #context: SecureContextOptions | null = null;
  #isClosed = false;

  constructor(options: TerminatorOptions) {
    this.#options = options;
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
      trafficSecret: null,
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
    const { raw } = handshake;
    try {
      this.#currentServer().emit("connection", raw);
    } catch (error) {
      // The TLS files are unusable, perhaps because a certificate renewal is in progress. Only this
      // connection fails.
      handshake.reason = messageOf(error);
      raw.destroy();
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

  #currentServer(): Server {
    const { side, protocols } = this.#options;
    const context = side.context();
    if (this.#server === null) {
      this.#server = createServer({
        ...context,
        ALPNProtocols: [...protocols],
        requestCert: side.requiresCertificate,
        // `#secured` verifies the certificate, with Go's rules instead of OpenSSL's.
        rejectUnauthorized: false,
        // This is only an idle timeout. `#limitTime` enforces the deadline.
        handshakeTimeout: 2 * HANDSHAKE_TIMEOUT_MS,
      });
      this.#server.on("tlsClientError", (error, socket) => this.#failed(error, socket));
      this.#server.on("secureConnection", (socket) => this.#secured(socket));
      if (side.requiresCertificate) {
        this.#server.on("keylog", (line, socket) => this.#keepTrafficSecret(line, socket));
      }
    } else if (context !== this.#context) {
      this.#server.setSecureContext(context);
    }
    this.#context = context;
    return this.#server;
  }

  /** Removes and returns a pending handshake; null if it was already removed. */
  #finish(raw: Socket | null): Handshake | null {
    const handshake = raw === null ? undefined : this.#pending.get(raw);
    if (handshake === undefined) return null;
    this.#pending.delete(handshake.raw);
    this.#options.side.handshakes.delete(handshake.raw);
    handshake.timer.cancel();
    return handshake;
  }

  #failed(error: Error, socket: TLSSocket): void {
    const handshake = this.#finish(rawSocketOf(socket));
    socket.destroy();
    if (handshake === null) return;
    this.#log(handshake, serverNameOf(socket), handshake.reason ?? handshakeErrorText(error), null);
  }

  #keepTrafficSecret(line: Buffer, socket: TLSSocket): void {
    const raw = rawSocketOf(socket);
    const handshake = raw === null ? undefined : this.#pending.get(raw);
    if (handshake !== undefined) handshake.trafficSecret ??= serverTrafficSecret(line);
  }

  #secured(socket: TLSSocket): void {
    const { side, onSecure } = this.#options;
    socket.on("error", ignoreError);
    const handshake = this.#finish(rawSocketOf(socket));
    if (handshake === null) {
      // The handshake timed out or is unknown. Close the connection, because it has not been
      // checked.
      socket.destroy();
      return;
    }
    this.#watchForRejection(socket, handshake);
    if (!side.requiresCertificate) {
      onSecure(socket);
      return;
    }
    let chain: Chain | null = null;
    const reject = (error: unknown): void => {
      handshake.reason = messageOf(error);
      this.#log(handshake, serverNameOf(socket), handshake.reason, chain?.[0] ?? null);
      socket.destroy();
    };
    try {
      chain = side.verifyClient(socket);
      checkAllowedNames(chain[0], side.identity);
      side.checkExtensionRules(chain[0]);
      authorizeClient(socket, chain[0].commonName);
      if (this.#passesWithoutWaiting(chain, handshake)) {
        side.connections.add(socket, chain, "client");
        onSecure(socket);
        return;
      }
    } catch (error) {
      const alert = alertFor(error, socket.getProtocol());
      const record = fatalAlertRecord(socket, alert, handshake.trafficSecret);
      if (record !== null) handshake.raw.write(record);
      reject(error);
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
  #watchForRejection(socket: TLSSocket, handshake: Handshake): void {
    // Members do not use ALPN.
    if (this.#options.side.name !== "peer" || socket.alpnProtocol !== false) return;
    socket.once("close", () => {
      // `bytesRead` is accurate even though Node's HTTP server bypasses the stream.
      if (socket.bytesRead > 0 || handshake.reason !== null || this.#isClosed) return;
      this.#log(handshake, serverNameOf(socket), SILENT_DISCONNECT, null);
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

  async #checkLater(chain: Chain, socket: TLSSocket, handshake: Handshake): Promise<void> {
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

function serverNameOf(socket: TLSSocket): string {
  const { servername } = socket as TLSSocket & { readonly servername?: string | false | null };
  return typeof servername === "string" ? servername : "";
}

function ignoreError(): void {
  // Errors are handled by the close event that follows.
}
