/**
 * One side of a member that serves TLS, clients or peers: what its handshakes use, and which
 * clients it lets in. docs/spec/peer-protocol.md 11.
 *
 * Certificate, key, trusted authorities and revocation list are read again when their files change.
 * Sessions are never resumed, so that each connection passes every check.
 */

import { constants, X509Certificate } from "node:crypto";
import type { SecureContextOptions, SecureVersion } from "node:tls";
import type { Clock, Timers } from "@kvorum/base";
import { isSignedByNamesake } from "@kvorum/base/system";
import type { Logger } from "@kvorum/telemetry";
import type { TlsFiles } from "../config/server-config.ts";
import { type Authorities, openAuthorities } from "./authorities.ts";
import type { IdentityRules, NameResolver } from "./client-identity.ts";
import { ConnectionStarts } from "./connection-starts.ts";
import { type KeyPair, KeyPairFiles } from "./key-pair.ts";
import { MIN_HANDSHAKE_COST_MS } from "./limits.ts";
import { RevocationList } from "./revocation-list.ts";
import { UnfinishedHandshakes } from "./unfinished-handshakes.ts";

export interface ProtocolChoice {
  readonly ciphers: string;
  readonly minVersion: SecureVersion;
  readonly maxVersion: SecureVersion;
}

export interface ServerSideOptions {
  /** In log lines: `rejected connection on client endpoint`. */
  readonly name: "client" | "peer";
  readonly files: TlsFiles;
  readonly protocol: ProtocolChoice;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly resolver: NameResolver;
  /** For tests, which do not open a thousand connections. */
  readonly handshakeLimits?: { readonly maxPerAddress: number };
}

export class ServerSide {
  readonly name: "client" | "peer";
  readonly logger: Logger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly resolver: NameResolver;
  /** A client has to show a certificate that the authorities vouch for. */
  readonly requiresCertificate: boolean;
  readonly identity: IdentityRules;
  /** Of all listeners of this side. */
  readonly handshakes: UnfinishedHandshakes;
  readonly starts: ConnectionStarts;
  readonly #pairFiles: KeyPairFiles;
  readonly #protocol: ProtocolChoice;
  /** Null: no certificate is asked for. */
  readonly #authorities: Authorities | null;
  /**
   * Clients may have certificates with the name of their authority, so that OpenSSL must not have the
   * last word. It has it until our own certificate or a client's gives reason, because clients without
   * any certificate then get no alert, only the end of their connection.
   */
  hasNamesakes = false;
  #pair: KeyPair | null = null;
  #trusted: readonly string[] | null = null;
  #context: SecureContextOptions | null = null;

  private constructor(options: ServerSideOptions, revoked: RevocationList | null) {
    const { files } = options;
    this.name = options.name;
    this.logger = options.logger;
    this.clock = options.clock;
    this.timers = options.timers;
    this.handshakes = new UnfinishedHandshakes(options.handshakeLimits);
    this.starts = new ConnectionStarts(options, MIN_HANDSHAKE_COST_MS);
    this.resolver = options.resolver;
    this.requiresCertificate = files.trustedCaFile !== "" || files.clientCertAuth;
    this.identity = {
      allowedCommonNames: files.allowedCommonNames,
      allowedHostnames: files.allowedHostnames,
      skipsAddress: files.skipClientSanVerification,
      revoked,
    };
    this.#protocol = options.protocol;
    this.#pairFiles = new KeyPairFiles(files);
    this.#authorities = this.requiresCertificate ? openAuthorities(files.trustedCaFile) : null;
  }

  /** @throws TlsFileError for a file that cannot be used as it is now */
  static async open(options: ServerSideOptions): Promise<ServerSide> {
    const { crlFile } = options.files;
    const revoked = crlFile === "" ? null : new RevocationList(crlFile, options.timers);
    const side = new ServerSide(options, revoked);
    side.context();
    return side;
  }

  /**
   * For a handshake that begins now; the same object until a file changes.
   * @throws TlsFileError while a file cannot be used
   */
  context(): SecureContextOptions {
    const pair = this.#pairFiles.read();
    const trusted = this.#authorities?.read() ?? null;
    if (this.#context === null || pair !== this.#pair || trusted !== this.#trusted) {
      if (isNamesake(pair)) this.hasNamesakes = true;
      this.#pair = pair;
      this.#trusted = trusted;
      this.#context = {
        ...pair,
        ...this.#protocol,
        ...(trusted === null ? {} : { ca: [...trusted] }),
        secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
      };
    }
    return this.#context;
  }

  /** For a certificate that OpenSSL takes for self-signed: an authority has signed it after all. */
  vouchesFor(client: X509Certificate): boolean {
    return isSignedByNamesake(client, this.#trusted ?? [], "client", this.clock.wallMs());
  }
}

function isNamesake({ cert }: KeyPair): boolean {
  const own = new X509Certificate(cert);
  return own.subject === own.issuer && !own.verify(own.publicKey);
}
