/**
 * TLS state that is shared by all client listeners of a member, or by all of its peer listeners
 * (docs/spec/peer-protocol.md 11).
 *
 * The certificate, key, CA file and CRL are reloaded when they change. Sessions are never resumed,
 * so every connection goes through all checks. If the CA file, the CRL or an extension's rule
 * changes, the open connections are verified again.
 */

import { constants } from "node:crypto";
import type { Socket } from "node:net";
import { createSecureContext, type SecureContextOptions, type TLSSocket } from "node:tls";
import type { Clock, Timers } from "@kvorum/base";
import { UnfinishedHandshakes } from "@kvorum/http2";
import {
  type Certificate,
  CertificateError,
  type Chain,
  memoizeLast,
  type PeerSocket,
  pemCertificates,
  secureContextOptions,
  servingLimitation,
  systemCas,
  type TlsCredentials,
  TlsInputError,
  type TlsProtocol,
  TrustStore,
  verifyChain,
  verifyPeer,
  watchTlsFiles,
  withTlsPrefix,
} from "@kvorum/net";
import type { Logger } from "@kvorum/telemetry";
import type { TlsFiles } from "../config/server-config.ts";
import { type CertificateRule, CertificateRules } from "./certificate-rules.ts";
import {
  checkRevocation,
  IdentityRejected,
  type IdentityRules,
  type NameResolver,
} from "./client-identity.ts";
import { ConnectionStarts } from "./connection-starts.ts";
import {
  HANDSHAKE_GRACE_MS,
  MAX_UNFINISHED_HANDSHAKES,
  MAX_UNFINISHED_HANDSHAKES_PER_ADDRESS,
  MIN_HANDSHAKE_COST_MS,
} from "./limits.ts";
import { OpenConnections, type Presented } from "./open-connections.ts";
import { NO_CERTIFICATE } from "./rejection.ts";
import { RevocationList } from "./revocation-list.ts";
import type { CrlFault, RevokedSerials } from "./revoked-serials.ts";

export interface ServerSideOptions {
  /** The name used in log messages such as `rejected connection on client endpoint`. */
  readonly name: "client" | "peer";
  readonly files: TlsFiles;
  readonly protocol: TlsProtocol;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly resolver: NameResolver;
  readonly extensionRules?: CertificateRules;
  /** Lower limits for tests. */
  readonly handshakeLimits?: { readonly maxPerAddress: number };
}

export class ServerSide {
  readonly name: "client" | "peer";
  readonly logger: Logger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly resolver: NameResolver;
  /** Clients must present a certificate that a trusted CA has signed. */
  readonly requiresCertificate: boolean;
  readonly identity: IdentityRules;
  /** Shared by all listeners of this side. */
  readonly handshakes: UnfinishedHandshakes<Socket>;
  readonly starts: ConnectionStarts;
  /** Call its `verifyAgain` after any change of the rules in `#rejectionOf`. */
  readonly connections: OpenConnections;
  readonly #load: () => Loaded;
  readonly #extensionRules: CertificateRules;
  /** The rules of the extensions at the last poll. */
  #polledRules: readonly (CertificateRule | null)[] = [];
  /** The rules for open connections. `trusted` is null without a CA file. */
  #rules: { trusted: TrustStore | null; revoked: RevokedSerials | undefined } | null = null;

  private constructor(options: ServerSideOptions, revoked: RevocationList | null) {
    const { files } = options;
    this.name = options.name;
    this.logger = options.logger;
    this.clock = options.clock;
    this.timers = options.timers;
    this.handshakes = new UnfinishedHandshakes({
      maxTotal: MAX_UNFINISHED_HANDSHAKES,
      maxPerAddress: MAX_UNFINISHED_HANDSHAKES_PER_ADDRESS,
      graceMs: HANDSHAKE_GRACE_MS,
      ...options.handshakeLimits,
    });
    this.starts = new ConnectionStarts(options, {
      minCostMs: MIN_HANDSHAKE_COST_MS,
      keepsOrder: options.name === "peer",
    });
    this.resolver = options.resolver;
    this.requiresCertificate = files.trustedCaFile !== "" || files.clientCertAuth;
    this.identity = {
      allowedCommonNames: files.allowedCommonNames,
      allowedHostnames: files.allowedHostnames,
      // As in etcd, only a peer must connect from an address that its certificate names.
      skipsAddress: options.name === "client" || files.skipClientSanVerification,
      revoked,
    };
    const read = watchTlsFiles({ ...files, caFile: files.trustedCaFile });
    const load = memoizeLast((credentials: TlsCredentials) => prepare(credentials, options));
    this.#load = () => load(read());
    this.connections = new OpenConnections({
      clock: this.clock,
      timers: this.timers,
      reload: () => this.#reload(files.trustedCaFile !== ""),
      rejectionOf: (presented) => this.#rejectionOf(presented),
      onClose: ({ chain: [leaf] }, error, connections) =>
        this.logger.warn(
          `closed ${this.name} connections whose certificate is no longer accepted`,
          {
            "common-name": leaf.commonName,
            connections,
            error,
          },
        ),
    });
    this.#extensionRules = options.extensionRules ?? new CertificateRules();
    this.#extensionRules.onRecheck(async () => {
      // A connection may have been accepted with a CA that the last poll did not see.
      await this.#reload(files.trustedCaFile !== "");
      await this.connections.verifyAgain();
    });
  }

  /** @throws TlsInputError if a file is unusable */
  static async open(options: ServerSideOptions): Promise<ServerSide> {
    const { crlFile } = options.files;
    const { logger, timers } = options;
    const warnOfList = ({ reason, isSkipped }: CrlFault): void => {
      const action = isSkipped ? "skipped a malformed" : "applied a truncated";
      logger.warn(`${action} certificate revocation list`, { path: crlFile, error: reason });
    };
    const revoked = crlFile === "" ? null : new RevocationList(crlFile, timers, warnOfList);
    const side = new ServerSide(options, revoked);
    side.context();
    if (side.requiresCertificate) await revoked?.load();
    return side;
  }

  /**
   * Checks the certificate of a peer that this member has dialed, and tracks the connection. A
   * revoked member would otherwise keep exchanging messages over the connections of the others.
   * @throws IdentityRejected
   */
  admitDialed(socket: TLSSocket, chain: Chain): void {
    this.#extensionRules.check(chain[0]);
    const { revoked } = this.identity;
    if (revoked !== null) {
      // If this finds a change, the next poll or the next attempt applies it.
      void revoked.refresh();
      checkRevocation(chain, revoked.lastUsable);
    }
    this.connections.add(socket, chain, "server");
    // The handshake used the CA file as it was when dialing started.
    this.connections.verifyAgainSoon();
  }

  /** An unusable file changes nothing, so that a renewal in progress closes no connection. */
  async #reload(hasCaFile: boolean): Promise<boolean> {
    await this.identity.revoked?.refresh();
    const previous = this.#rules;
    const revoked = this.identity.revoked?.lastUsable;
    let trusted = previous?.trusted ?? null;
    try {
      if (hasCaFile) trusted = this.#load().trusted;
    } catch (error) {
      if (!(error instanceof TlsInputError)) throw error;
    }
    this.#rules = { trusted, revoked };
    const polled = this.#polledRules;
    this.#polledRules = this.#extensionRules.current();
    const hasNewRule = this.#polledRules.some((rule, index) => rule !== polled[index]);
    return hasNewRule || trusted !== previous?.trusted || revoked !== previous.revoked;
  }

  #rejectionOf({ chain, role, verifiedMs }: Presented): string | null {
    const { trusted, revoked } = this.#rules ?? {};
    const rejection = rejectionBy(() => {
      this.#extensionRules.check(chain[0]);
      if (revoked) checkRevocation(chain, revoked);
    });
    if (rejection !== null || !trusted) return rejection;
    const at = (nowMs: number) => rejectionBy(() => verifyChain(chain, { trusted, role, nowMs }));
    // Expiry closes no connection. A renewed CA may not have been valid at the handshake, though.
    return at(verifiedMs) && at(this.clock.wallMs());
  }

  /**
   * Returns the options for a new handshake. The same object is returned until a file changes.
   * @throws TlsInputError if a file is currently unusable
   */
  context(): SecureContextOptions {
    return this.#load().context;
  }

  /** @throws IdentityRejected if an extension rejects the certificate */
  checkExtensionRules(leaf: Certificate): void {
    this.#extensionRules.check(leaf);
  }

  /**
   * Verifies the client's certificate chain against the current CAs, and returns the chain.
   * @throws CertificateError, IdentityRejected, TlsInputError
   */
  verifyClient(peer: PeerSocket): Chain {
    return withTlsPrefix(() => {
      const { trusted } = this.#load();
      const chain = verifyPeer(peer, { trusted, role: "client", nowMs: this.clock.wallMs() });
      if (chain === null) throw new IdentityRejected(NO_CERTIFICATE);
      return chain;
    });
  }
}

function rejectionBy(check: () => void): string | null {
  try {
    check();
    return null;
  } catch (error) {
    if (error instanceof CertificateError || error instanceof IdentityRejected)
      return error.message;
    throw error;
  }
}

interface Loaded {
  readonly context: SecureContextOptions;
  readonly trusted: TrustStore;
}

function prepare(credentials: TlsCredentials, { files, protocol }: ServerSideOptions): Loaded {
  const { cert, ca } = credentials;
  if (cert === undefined) {
    throw new TlsInputError("KeyFile and CertFile must both be present[key: , cert: ]");
  }
  const limitation = servingLimitation(cert, protocol);
  if (limitation !== null) throw new TlsInputError(`${files.certFile}: ${limitation}`);
  const bundle = ca ?? (files.clientCertAuth ? systemCas(process.env) : "");
  const trusted = new TrustStore(pemCertificates(bundle));
  // As in Go, the certificate request does not list the system's CAs.
  const accepted = ca === undefined ? {} : { acceptedCas: trusted };
  const context = {
    ...secureContextOptions({ ...credentials, ...accepted, protocol }),
    secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
  };
  try {
    createSecureContext(context);
  } catch (cause) {
    throw new TlsInputError(`${files.certFile}: ${(cause as Error).message}`, { cause });
  }
  return { context, trusted };
}
