/**
 * Turns accepted connections into connections under TLS: handshake, check of the client's
 * identity, then hand-over. docs/spec/peer-protocol.md 11; docs/spec/reliability.md 8.
 *
 * A refused connection is closed and logged once with the reason. A handshake and the check that
 * follows have a deadline each; slow ones make room when there are too many. Every socket has an
 * error handler for as long as it lives.
 */

import type { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { createServer, type SecureContextOptions, type Server, type TLSSocket } from "node:tls";
import type { TimerHandle } from "@kvorum/base";
import { rawSocketOf } from "@kvorum/base/node-internals";
import { TAKEN_FOR_SELF_SIGNED } from "@kvorum/base/system";
import {
  checkAddressByName,
  checkAllowedNames,
  checkRevocation,
  fitsAddress,
  IdentityRefused,
  type PresentedCertificate,
  plainAddress,
  presented,
} from "./client-identity.ts";
import { HANDSHAKE_TIMEOUT_MS, IDENTITY_TIMEOUT_MS, MAX_PENDING_IDENTITIES } from "./limits.ts";
import { handshakeErrorText, unverifiedText } from "./rejection.ts";
import type { ServerSide } from "./server-side.ts";

export interface TerminatorOptions {
  readonly side: ServerSide;
  /** Offered by ALPN, the preferred first. A client without ALPN is served as well. */
  readonly protocols: readonly string[];
  /** Gets the connections that passed every check. */
  readonly onSecure: (socket: TLSSocket) => void;
}

/** What is known about a connection before its handshake has ended. */
interface Handshake {
  readonly raw: Socket;
  readonly remoteAddress: string;
  readonly remotePort: number | undefined;
  /** Runs while the client is awaited, and not while it waits for us. */
  timer: TimerHandle;
  /** Why we ended it, where we did. */
  reason: string | null;
}

export class TlsTerminator {
  readonly #options: TerminatorOptions;
  readonly #pending = new Map<Socket, Handshake>();
  readonly #identities = new Set<TLSSocket>();
  #server: Server | null = null;
  /** Whether it leaves refusing to us. */
  #isLenient = false;
  #context: SecureContextOptions | null = null;
  #isClosed = false;

  constructor(options: TerminatorOptions) {
    this.#options = options;
  }

  /** Takes over a connected socket; what was read of it is back in its buffer. */
  accept(raw: Socket): void {
    const { side } = this.#options;
    raw.on("error", ignoreError);
    if (raw.destroyed) return;
    const remoteAddress = raw.remoteAddress ?? "";
    const { remotePort } = raw;
    const slowest = side.handshakes.slowestOver(remoteAddress, side.clock.monotonicMs());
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
    side.handshakes.add(raw, side.clock.monotonicMs());
    // Node says what happened after the close of the connection below; where it does not, we do.
    raw.once("close", () => {
      side.timers.soon(() => {
        if (this.#finish(raw) !== null) this.#log(handshake, "", handshake.reason ?? "EOF", null);
      });
    });
    // Wait for the ClientHello, so that the expensive response is computed when the scheduler allows it.
    if (raw.readableLength > 0) this.#queue(handshake);
    else raw.once("readable", () => this.#queue(handshake));
  }

  #queue(handshake: Handshake): void {
    const { side } = this.#options;
    const { raw } = handshake;
    if (raw.readableLength === 0) {
      // It has ended without a word.
      raw.destroy();
      return;
    }
    // While it waits for us it is not a slow one.
    side.handshakes.delete(raw);
    handshake.timer.cancel();
    side.starts.run(() => {
      if (!this.#pending.has(raw)) return;
      side.handshakes.add(raw, side.clock.monotonicMs());
      handshake.timer = this.#limitTime(() => handshake);
      this.#begin(handshake);
    });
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
    if (raw.destroyed) return;
    try {
      this.#currentServer().emit("connection", raw);
    } catch (error) {
      // Files that do not fit together at this moment: this connection only.
      handshake.reason = messageOf(error);
      raw.destroy();
    }
  }

  /** Cuts what is not handed over yet. */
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
    if (this.#server === null || this.#isLenient !== side.hasNamesakes) {
      this.#isLenient = side.hasNamesakes;
      this.#server = createServer({
        ...context,
        ALPNProtocols: [...protocols],
        requestCert: side.requiresCertificate,
        rejectUnauthorized: !this.#isLenient,
        // Node's own limit is about silence; the deadline is ours.
        handshakeTimeout: 2 * HANDSHAKE_TIMEOUT_MS,
      });
      this.#server.on("tlsClientError", (error, socket) => this.#failed(error, socket));
      this.#server.on("secureConnection", (socket) => this.#secured(socket));
    } else if (context !== this.#context) {
      this.#server.setSecureContext(context);
    }
    this.#context = context;
    return this.#server;
  }

  /** The handshake's data, once. */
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
    const verifyCode = codeOf(socket.authorizationError);
    if (verifyCode === TAKEN_FOR_SELF_SIGNED) this.#options.side.hasNamesakes = true;
    const text = handshake.reason ?? handshakeErrorText(error, verifyCode);
    this.#log(handshake, serverNameOf(socket), text, null);
  }

  #secured(socket: TLSSocket): void {
    socket.on("error", ignoreError);
    const handshake = this.#finish(rawSocketOf(socket));
    if (handshake === null) {
      // Ended meanwhile, or unknown: never served unchecked.
      socket.destroy();
      return;
    }
    this.#watchForRejection(socket, handshake);
    const refuse = (error: unknown, client: PresentedCertificate | null): void => {
      handshake.reason = messageOf(error);
      this.#log(handshake, serverNameOf(socket), handshake.reason, client);
      socket.destroy();
    };
    if (!this.#options.side.requiresCertificate) {
      this.#options.onSecure(socket);
      return;
    }
    let client: PresentedCertificate | null = null;
    try {
      client = presented(this.#verified(socket));
      if (this.#isKnown(client, handshake)) {
        this.#options.onSecure(socket);
        return;
      }
    } catch (error) {
      refuse(error, client);
      return;
    }
    this.#checkLater(client, socket, handshake).then(
      () => {
        if (!socket.destroyed) this.#options.onSecure(socket);
      },
      (error: unknown) => refuse(error, client),
    );
  }

  /** @throws IdentityRefused */
  #verified(socket: TLSSocket): X509Certificate {
    const leaf = socket.getPeerX509Certificate();
    if (leaf === undefined) {
      throw new IdentityRefused("tls: client didn't provide a certificate");
    }
    if (socket.authorized) return leaf;
    const code = codeOf(socket.authorizationError) ?? "not verified";
    if (code !== TAKEN_FOR_SELF_SIGNED || !this.#options.side.vouchesFor(leaf)) {
      throw new IdentityRefused(unverifiedText(code));
    }
    // Whoever looks for the client's name asks for this first.
    socket.authorized = true;
    return leaf;
  }

  /**
   * Whoever does not trust our certificate may leave without an alert, after a handshake that was
   * complete on this side. A peer that is content always says something.
   */
  #watchForRejection(socket: TLSSocket, handshake: Handshake): void {
    // With a protocol agreed on, it is no member.
    if (this.#options.side.name !== "peer" || socket.alpnProtocol !== false) return;
    socket.once("close", () => {
      // Node's HTTP server may read past the stream; this counts what came out of TLS all the same.
      if (socket.bytesRead > 0 || handshake.reason !== null || this.#isClosed) return;
      this.#log(handshake, serverNameOf(socket), LEFT_WITHOUT_WORD, null);
    });
  }

  /**
   * False: names have to be looked up first, or a list to be read.
   * @throws IdentityRefused, TlsFileError
   */
  #isKnown(client: PresentedCertificate, handshake: Handshake): boolean {
    const { identity } = this.#options.side;
    checkAllowedNames(client, identity);
    if (!this.#isFit(client, handshake)) return false;
    if (identity.revoked === null) return true;
    const revoked = identity.revoked.serials();
    if (revoked instanceof Promise) return false;
    checkRevocation(serialsOf(client.leaf), revoked);
    return true;
  }

  /** Without a lookup. @throws IdentityRefused where none could help */
  #isFit(client: PresentedCertificate, { remoteAddress }: Handshake): boolean {
    return (
      this.#options.side.identity.skipsAddress ||
      remoteAddress === "" ||
      fitsAddress(client, plainAddress(remoteAddress)) === true
    );
  }

  /** What takes time: the address by its names, then the revocation list. */
  async #checkSlowly(
    client: PresentedCertificate,
    handshake: Handshake,
    signal: AbortSignal,
  ): Promise<void> {
    const { identity, resolver } = this.#options.side;
    if (!this.#isFit(client, handshake)) {
      await checkAddressByName(client, plainAddress(handshake.remoteAddress), resolver, signal);
    }
    if (identity.revoked === null) return;
    checkRevocation(serialsOf(client.leaf), await identity.revoked.serials());
  }

  async #checkLater(
    client: PresentedCertificate,
    socket: TLSSocket,
    handshake: Handshake,
  ): Promise<void> {
    const { timers } = this.#options.side;
    if (this.#identities.size >= MAX_PENDING_IDENTITIES) {
      throw new IdentityRefused("too many client certificates wait to be checked");
    }
    this.#identities.add(socket);
    let timer: TimerHandle | null = null;
    const late = new Promise<never>((_resolve, reject) => {
      timer = timers.after(IDENTITY_TIMEOUT_MS, () =>
        reject(new IdentityRefused("context deadline exceeded")),
      );
    });
    const over = new AbortController();
    try {
      await Promise.race([this.#checkSlowly(client, handshake, over.signal), late]);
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
    client: PresentedCertificate | null,
  ): void {
    const { side } = this.#options;
    // A peer that stops, or has waited long enough, may leave before it has seen our certificate.
    const hasSeenUs = raw.bytesWritten > 0;
    const error =
      reason === "EOF" && side.name === "peer" && hasSeenUs ? LEFT_WITHOUT_WORD : reason;
    const host = remoteAddress.includes(":") ? `[${remoteAddress}]` : remoteAddress;
    // Whoever just looks whether the port is open leaves like that.
    const level = error === "EOF" ? "debug" : "warn";
    side.logger[level](`rejected connection on ${side.name} endpoint`, {
      "remote-addr": remotePort === undefined ? host : `${host}:${remotePort}`,
      "server-name": serverName,
      ...(client === null
        ? {}
        : { "ip-addresses": client.names.ipAddresses, "dns-names": client.names.dnsNames }),
      error,
    });
  }
}

/** Why a slow handshake ends that has to make room. */
class TooManyHandshakes extends Error {
  constructor() {
    super("too many unfinished handshakes");
  }
}

/** Serial numbers of the certificate and of those that vouch for it. */
function serialsOf(leaf: X509Certificate): string[] {
  const serials: string[] = [];
  let current: X509Certificate | undefined = leaf;
  // A root is its own issuer; the chain was verified, so it is short.
  while (current !== undefined && serials.length < MAX_CHAIN_LENGTH) {
    serials.push(current.serialNumber);
    current = current.issuerCertificate;
  }
  return serials;
}

const MAX_CHAIN_LENGTH = 32;
const LEFT_WITHOUT_WORD =
  "EOF in the handshake: the peer has stopped, or may not trust the certificate of this member";

/** Typed as an Error by Node, and yet a code. */
function codeOf(authorizationError: unknown): string | null {
  return typeof authorizationError === "string" ? authorizationError : null;
}

function serverNameOf(socket: TLSSocket): string {
  const { servername } = socket as TLSSocket & { readonly servername?: string | false | null };
  return typeof servername === "string" ? servername : "";
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

function ignoreError(): void {
  // The close event that follows says all that matters.
}
