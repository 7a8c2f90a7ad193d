/**
 * Runs the server's side of TLS handshakes, on the main thread or on an I/O thread. It decides
 * nothing about a client: the rules, limits and timeouts are in `terminator.ts`.
 */

import type { Socket } from "node:net";
import { createServer, type SecureContextOptions, type Server, type TLSSocket } from "node:tls";
import { messageOf } from "@kvorum/base";
import { onNewSession, rawSocketOf } from "@kvorum/base/node-internals";
import { fatalAlertRecord, type PeerSocket, serverTrafficSecret } from "@kvorum/net";
import { HANDSHAKE_TIMEOUT_MS } from "./limits.ts";
import { handshakeErrorText } from "./rejection.ts";

export interface HandshakerOptions {
  /** ALPN protocols in order of preference. Clients without ALPN are served too. */
  readonly protocols: readonly string[];
  readonly requestsCertificate: boolean;
  /**
   * Whether `sendAlert` or `proceed` may be called after `onFinish` has returned. The last messages of
   * the handshake are withheld until then, because an alert must take their place.
   */
  readonly awaitsDecision?: boolean;
}

/** A handshake in which the client has proved that it has the key of its certificate, if any. */
export interface FinishedHandshake<S> {
  readonly socket: S;
  readonly serverName: string;
  /** For example `TLSv1.3`. */
  readonly version: string | null;
  /** The client's certificates, which have not been verified. */
  readonly peer: PeerSocket;
  /** Notifies the client of the reason. The caller then destroys the socket. */
  sendAlert(alert: number): void;
  /** Must be called before the socket is used. No alert can be sent afterwards. */
  proceed(): void;
}

/** At most one of the methods is called. The caller must also watch for the socket to close. */
export interface HandshakeListener<S> {
  onFinish(handshake: FinishedHandshake<S>): void;
  onFailure(reason: string, serverName: string): void;
}

interface Attempt {
  /** Null once it has been called. */
  listener: HandshakeListener<TLSSocket> | null;
  /** The TLS 1.3 traffic secret, used to encrypt an alert. Null before the key exchange. */
  trafficSecret: Buffer | null;
  /** The callbacks that release the withheld messages, or null if none are to be withheld. */
  releases: (() => void)[] | null;
}

export class Handshaker {
  readonly #options: HandshakerOptions;
  readonly #withholds: boolean;
  readonly #attempts = new WeakMap<Socket, Attempt>();
  #server: Server | null = null;
  #context: SecureContextOptions | null = null;

  constructor(options: HandshakerOptions) {
    this.#options = options;
    this.#withholds = options.requestsCertificate && options.awaitsDecision === true;
  }

  /** @param context - the same object until a file changes. */
  start(raw: Socket, context: SecureContextOptions, listener: HandshakeListener<TLSSocket>): void {
    this.#attempts.set(raw, {
      listener,
      trafficSecret: null,
      releases: this.#withholds ? [] : null,
    });
    try {
      this.#serverFor(context).emit("connection", raw);
    } catch (error) {
      listener.onFailure(messageOf(error), "");
      raw.destroy();
    }
  }

  #serverFor(context: SecureContextOptions): Server {
    const { protocols, requestsCertificate } = this.#options;
    if (this.#server === null) {
      this.#server = createServer({
        ...context,
        ALPNProtocols: [...protocols],
        requestCert: requestsCertificate,
        // The terminator verifies the certificate, with Go's rules instead of OpenSSL's.
        rejectUnauthorized: false,
        // This is only an idle timeout. The terminator enforces the deadline.
        handshakeTimeout: 2 * HANDSHAKE_TIMEOUT_MS,
      });
      this.#server.on("tlsClientError", (error, socket) => this.#failed(error, socket));
      this.#server.on("secureConnection", (socket) => this.#finished(socket));
      if (requestsCertificate)
        this.#server.on("keylog", (line, socket) => this.#keyed(line, socket));
      // Enables the event that `onNewSession` intercepts.
      if (this.#withholds) this.#server.on("newSession", (_id, _session, release) => release());
    } else if (context !== this.#context) {
      this.#server.setSecureContext(context);
    }
    this.#context = context;
    return this.#server;
  }

  #attemptOf(socket: TLSSocket): Attempt | undefined {
    const raw = rawSocketOf(socket);
    return raw === null ? undefined : this.#attempts.get(raw);
  }

  #keyed(line: Buffer, socket: TLSSocket): void {
    const attempt = this.#attemptOf(socket);
    if (attempt === undefined) return;
    attempt.trafficSecret ??= serverTrafficSecret(line);
    if (!this.#withholds) return;
    // In TLS 1.2, this event precedes `secureConnection`, which then waits for the release.
    onNewSession(socket, (release) => {
      if (attempt.releases === null) release();
      else attempt.releases.push(release);
      this.#finished(socket);
    });
  }

  #failed(error: Error, socket: TLSSocket): void {
    const attempt = this.#attemptOf(socket);
    const serverName = serverNameOf(socket);
    socket.destroy();
    if (attempt === undefined) return;
    const { listener } = attempt;
    attempt.listener = null;
    listener?.onFailure(handshakeErrorText(error), serverName);
  }

  #finished(socket: TLSSocket): void {
    const attempt = this.#attemptOf(socket);
    // An unknown connection would never be checked.
    if (attempt === undefined) socket.on("error", ignoreError).destroy();
    if (!attempt?.listener) return;
    const { listener } = attempt;
    attempt.listener = null;
    listener.onFinish({
      socket: socket.on("error", ignoreError),
      serverName: serverNameOf(socket),
      version: socket.getProtocol(),
      peer: socket,
      sendAlert: (alert) => {
        // Node.js withholds nothing if the session, which includes the certificate, exceeds 10 KiB.
        if (attempt.releases?.length === 0) return;
        const record = fatalAlertRecord(socket, alert, attempt.trafficSecret);
        if (record !== null) rawSocketOf(socket)!.write(record);
      },
      proceed: () => {
        const { releases } = attempt;
        attempt.releases = null;
        attempt.trafficSecret = null;
        for (const release of releases ?? []) release();
      },
    });
  }
}

function serverNameOf(socket: TLSSocket): string {
  const { servername } = socket as TLSSocket & { readonly servername?: string | false | null };
  return typeof servername === "string" ? servername : "";
}

function ignoreError(): void {
  // Errors are handled by the close event that follows.
}
