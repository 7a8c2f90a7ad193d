/**
 * TLS state that is shared by all client listeners of a member, or by all of its peer listeners
 * (docs/spec/peer-protocol.md 11).
 *
 * The certificate, key, CA file and CRL are reloaded when they change. Sessions are never resumed,
 * so every connection goes through all checks.
 */

import { constants } from "node:crypto";
import type { Socket } from "node:net";
import { createSecureContext, type SecureContextOptions, type TLSSocket } from "node:tls";
import type { Clock, Timers } from "@kvorum/base";
import { UnfinishedHandshakes } from "@kvorum/http2";
import {
  type Chain,
  memoizeLast,
  onChainBudgetExhausted,
  pemCertificates,
  secureContextOptions,
  servingLimitation,
  systemCas,
  type TlsCredentials,
  TlsInputError,
  type TlsProtocol,
  TrustStore,
  verifyPeer,
  watchTlsFiles,
  withTlsPrefix,
} from "@kvorum/net";
import type { Logger } from "@kvorum/telemetry";
import type { TlsFiles } from "../config/server-config.ts";
import { IdentityRejected, type IdentityRules, type NameResolver } from "./client-identity.ts";
import { ConnectionStarts } from "./connection-starts.ts";
import {
  HANDSHAKE_GRACE_MS,
  MAX_UNFINISHED_HANDSHAKES,
  MAX_UNFINISHED_HANDSHAKES_PER_ADDRESS,
  MIN_HANDSHAKE_COST_MS,
} from "./limits.ts";
import { NO_CERTIFICATE } from "./rejection.ts";
import { RevocationList } from "./revocation-list.ts";

const CHAIN_BUDGET_WARNING =
  "stopped reading whole certificate chains, because this version of Node.js leaks them; " +
  "a new chain with unordered or renewed intermediates may be rejected until a restart";

export interface ServerSideOptions {
  /** The name used in log messages such as `rejected connection on client endpoint`. */
  readonly name: "client" | "peer";
  readonly files: TlsFiles;
  readonly protocol: TlsProtocol;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly resolver: NameResolver;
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
  readonly #load: () => Loaded;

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
  }

  /** @throws TlsInputError if a file is unusable */
  static async open(options: ServerSideOptions): Promise<ServerSide> {
    const { crlFile } = options.files;
    const { logger, timers } = options;
    const warnOfList = (error: string): void =>
      logger.warn("skipped a malformed certificate revocation list", { path: crlFile, error });
    const revoked = crlFile === "" ? null : new RevocationList(crlFile, timers, warnOfList);
    onChainBudgetExhausted(() => logger.warn(CHAIN_BUDGET_WARNING, { node: process.version }));
    const side = new ServerSide(options, revoked);
    side.context();
    return side;
  }

  /**
   * Returns the options for a new handshake. The same object is returned until a file changes.
   * @throws TlsInputError if a file is currently unusable
   */
  context(): SecureContextOptions {
    return this.#load().context;
  }

  /**
   * Verifies the client's certificate chain against the current CAs, and returns the chain.
   * @throws CertificateError, IdentityRejected, TlsInputError
   */
  verifyClient(socket: TLSSocket): Chain {
    return withTlsPrefix(() => {
      const { trusted } = this.#load();
      const chain = verifyPeer(socket, { trusted, role: "client", nowMs: this.clock.wallMs() });
      if (chain === null) throw new IdentityRejected(NO_CERTIFICATE);
      return chain;
    });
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
