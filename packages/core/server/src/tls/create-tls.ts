/**
 * Turns the TLS flags into the settings of listeners and outgoing peer connections
 * (docs/spec/etcd-command.md 6.4 and 8.5, docs/spec/peer-protocol.md 11).
 *
 * Files and names are validated here, before a port is bound or data is written.
 */

import { join } from "node:path";
import type { SecureVersion } from "node:tls";
import { type Clock, messageOf, type Timers } from "@kvorum/base";
import {
  listedNamesOfAddress,
  namesBeyondHostsFile,
  queryNamesOfAddress,
  type TlsProtocol,
  type TlsSettings,
} from "@kvorum/net";
import type { Logger } from "@kvorum/telemetry";
import { chooseCipherSuites } from "../config/cipher-suites.ts";
import type { ServerConfig, TlsFiles } from "../config/server-config.ts";
import { isSecureUrl, type ServerUrl } from "../config/server-url.ts";
import { CertificateExpiries } from "./certificate-expiries.ts";
import { CertificateRules } from "./certificate-rules.ts";
import type { NameResolver } from "./client-identity.ts";
import { type PeerDomain, peerDialing } from "./peer-dialing.ts";
import { selfSignedFiles } from "./self-signed.ts";
import { ServerSide } from "./server-side.ts";

export interface MemberTls {
  /**
   * TLS settings for the client and metrics listeners, or null if they have no https or unixs URLs.
   */
  readonly client: ServerSide | null;
  /**
   * Returns the client TLS settings for additional listen URLs, or null if none of the URLs uses
   * TLS.
   */
  clientFor(urls: readonly ServerUrl[]): Promise<ServerSide | null>;
  /** TLS settings for the peer listeners, or null if they have no https URLs. */
  readonly peer: ServerSide | null;
  /**
   * Returns the TLS options for a new connection to a peer. Throws if the certificate files are
   * currently unusable.
   */
  readonly dialPeer: () => TlsSettings;
  readonly expiries: CertificateExpiries;
  readonly extensionRules: CertificateRules;
}

/** The TLS settings cannot be used. */
export class TlsRejected extends Error {
  override readonly name = "TlsRejected";
  /** The fatal message that etcd logs before it exits. */
  readonly logMessage: "failed to set up TLS" | "listener failed";

  constructor(logMessage: TlsRejected["logMessage"], cause: unknown) {
    super(messageOf(cause), { cause });
    this.logMessage = logMessage;
  }
}

export interface TlsPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly resolver?: NameResolver;
  /** Absent unless the peers are discovered through DNS. */
  readonly peerDomain?: PeerDomain | null;
}

type TlsConfig = Pick<
  ServerConfig,
  | "dataDir"
  | "listenPeerUrls"
  | "listenClientUrls"
  | "listenClientHttpUrls"
  | "listenMetricsUrls"
  | "clientTls"
  | "peerTls"
  | "selfSignedCertValidityYears"
  | "cipherSuites"
  | "tlsMinVersion"
  | "tlsMaxVersion"
>;

/** @throws TlsRejected */
export async function createTls(
  config: TlsConfig,
  logger: Logger,
  ports: TlsPorts,
): Promise<MemberTls> {
  const protocol = toProtocol(config, logger);
  const resolver = ports.resolver ?? {
    listed: listedNamesOfAddress,
    reverse: queryNamesOfAddress,
    addresses: namesBeyondHostsFile(ports.timers),
  };
  const expiries = new CertificateExpiries();
  const extensionRules = new CertificateRules();
  const serve = async (
    name: "client" | "peer",
    sided: Sided,
    urls: readonly ServerUrl[],
  ): Promise<ServerSide | null> => {
    const { files } = sided;
    expiries.add(name, files);
    if (hasPair(files)) {
      logger.info(`starting with ${name} TLS`, {
        "tls-info": describe(files),
        "cipher-suites": config.cipherSuites,
      });
    }
    if (!urls.some(isSecureUrl)) return null;
    checkFiles(files);
    return ServerSide.open({ name, files, protocol, logger, resolver, extensionRules, ...ports });
  };
  try {
    const peer = await resolveFiles("peer", config, logger, ports);
    const peerSide = await serve("peer", peer, config.listenPeerUrls);
    // Other members may have https URLs even if this one does not.
    checkFiles(peer.files);
    const dialPeer = peerDialing({
      ...peer,
      protocol,
      domain: ports.peerDomain ?? null,
      side: peerSide,
    });
    const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls } = config;
    const client = await clientSide([
      ...listenClientUrls,
      ...listenClientHttpUrls,
      ...listenMetricsUrls,
    ]);
    const clientFor = async (urls: readonly ServerUrl[]) =>
      urls.some(isSecureUrl) ? (client ?? (await clientSide(urls))) : null;
    return { client, clientFor, peer: peerSide, dialPeer, expiries, extensionRules };
  } catch (error) {
    throw error instanceof TlsRejected ? error : new TlsRejected("failed to set up TLS", error);
  }

  async function clientSide(urls: readonly ServerUrl[]): Promise<ServerSide | null> {
    try {
      return await serve("client", await resolveFiles("client", config, logger, ports), urls);
    } catch (error) {
      throw new TlsRejected("listener failed", error);
    }
  }
}

interface Sided {
  readonly files: TlsFiles;
  readonly isSelfSigned: boolean;
}

/**
 * Returns the TLS files for the client or peer side. If auto-TLS is enabled, generates a
 * certificate first.
 */
async function resolveFiles(
  name: "client" | "peer",
  config: TlsConfig,
  logger: Logger,
  { clock }: TlsPorts,
): Promise<Sided> {
  const files = name === "client" ? config.clientTls : config.peerTls;
  const urls =
    name === "client"
      ? [...config.listenClientUrls, ...config.listenClientHttpUrls]
      : config.listenPeerUrls;
  if (!files.autoTls || hasPair(files)) {
    if (files.autoTls) {
      logger.warn(`ignoring ${name} auto TLS since certs given`, {});
    }
    return { files, isSelfSigned: false };
  }
  const made = await selfSignedFiles({
    directory: join(config.dataDir, "fixtures", name),
    hosts: [...new Set(urls.map((url) => url.hostname).filter((host) => host !== ""))],
    validityYears: config.selfSignedCertValidityYears,
    nowMs: clock.wallMs(),
    logger,
  });
  return {
    files: {
      ...files,
      ...made,
      clientCertFile: made.certFile,
      clientKeyFile: made.keyFile,
    },
    isSelfSigned: true,
  };
}

/** @throws Error with etcd's error message */
function checkFiles(files: TlsFiles): void {
  const { certFile, keyFile, clientCertFile, clientKeyFile } = files;
  if ((certFile === "") !== (keyFile === "")) {
    throw new Error(
      `KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`,
    );
  }
  if ((clientCertFile === "") !== (clientKeyFile === "")) {
    throw new Error(
      `ClientKeyFile and ClientCertFile must both be present or both absent: key: ${clientKeyFile}, cert: ${clientCertFile}]`,
    );
  }
  const { allowedCommonNames, allowedHostnames } = files;
  if (allowedCommonNames.length > 0 && allowedHostnames.length > 0) {
    throw new Error(
      `AllowedCNs and AllowedHostnames are mutually exclusive (cns=[${allowedCommonNames.join(" ")}], hostnames=[${allowedHostnames.join(" ")}])`,
    );
  }
}

function hasPair({ certFile, keyFile }: TlsFiles): boolean {
  return certFile !== "" || keyFile !== "";
}

function describe(files: TlsFiles): string {
  return (
    `cert = ${files.certFile}, key = ${files.keyFile}, client-cert=${files.clientCertFile}, ` +
    `client-key=${files.clientKeyFile}, trusted-ca = ${files.trustedCaFile}, ` +
    `client-cert-auth = ${files.clientCertAuth}, crl-file = ${files.crlFile}`
  );
}

const versions = { "TLS1.2": "TLSv1.2", "TLS1.3": "TLSv1.3" } as const satisfies {
  readonly [name: string]: SecureVersion;
};

/**
 * Returns the configured TLS versions and cipher suites.
 * @throws TlsRejected if only TLS 1.2 is allowed and none of its cipher suites is available
 */
export function toProtocol(config: TlsConfig, logger: Pick<Logger, "warn">): TlsProtocol {
  const { ciphers, missing, isTls13Only } = chooseCipherSuites(config.cipherSuites);
  for (const suite of missing) {
    logger.warn("ignoring a cipher suite that is not available in this build", {
      "cipher-suite": suite,
    });
  }
  const maxVersion = versions[config.tlsMaxVersion ?? "TLS1.3"];
  if (isTls13Only && maxVersion === "TLSv1.2") {
    throw new TlsRejected(
      "failed to set up TLS",
      `no cipher suite for TLS1.2 is available: ${config.cipherSuites.join(",")}`,
    );
  }
  const minVersion = isTls13Only ? "TLSv1.3" : versions[config.tlsMinVersion];
  return { ciphers, minVersion, maxVersion };
}
